import { testCommands } from "./commands.js";

testCommands("sweep");
