/** The answer that the monitors of all data types give. */

export type MonitorAnswer = "valid" | "invalid" | "declined";
