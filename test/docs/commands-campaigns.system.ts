import { testCommands } from "./commands.js";

testCommands("campaigns");
