import { testCommands } from "./commands.js";

testCommands("own-store");
