import { testAlerts } from "./alerts.ts";

testAlerts("gate");
