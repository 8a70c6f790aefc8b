// Acts in the router of rootless agents for an agent, whose threads keep it from entering a user
// namespace. ROUTER is the path of a network namespace, or "new".
//
//   cluster-supervisor router ROUTER                    sends a netfilter socket to descriptor 3
//   cluster-supervisor router ROUTER PROGRAM ARGUMENTS  runs the program there
#pragma once

// `arguments` begins with ROUTER, and ends with a null pointer. Returns the exit code.
int run_router_command(char** arguments);
