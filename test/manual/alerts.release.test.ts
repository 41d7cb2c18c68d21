import { testAlerts } from "./alerts.ts";

testAlerts("release");
