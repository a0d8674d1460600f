import { testCommands } from "./commands.js";

testCommands("gate");
