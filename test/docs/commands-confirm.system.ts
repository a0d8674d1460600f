import { testCommands } from "./commands.js";

testCommands("confirm");
