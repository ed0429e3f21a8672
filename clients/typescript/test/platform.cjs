// Pretends that the operating system is the one in the variable PLATFORM.
require("node:os").platform = () => process.env.PLATFORM;
