// Package service has what the agent knows of services: the definition of one (Spec), and its state across the cluster
// (Status), which every device derives from the same reports (Assessor).
//
// Package catalog keeps the definitions and the reports in the agent, and package filestatus reads the reports about
// synced folders. The agent runs no service. The packages below internal/failover do that, as clients of its socket.
package service
