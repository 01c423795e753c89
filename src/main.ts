#!/usr/bin/env node
import "./platform/host/process/launch.js";
import { runWithSidecar } from "./platform/host/process/mesh-sidecar-shutdown.js";
import { run } from "./cli/program.js";

void (runWithSidecar() ?? run());
