import { testCommands } from "./commands.js";

testCommands("real-store");
