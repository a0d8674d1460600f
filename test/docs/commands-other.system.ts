import { testCommands } from "./commands.js";

testCommands("other");
