/**
 * The answer that the monitors of all data types give. "declined" means that the monitor does not
 * support this history, which must then be searched.
 */

export type MonitorAnswer = "valid" | "invalid" | "declined";
