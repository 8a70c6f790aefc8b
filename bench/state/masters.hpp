// Runs masters in their own processes, on directories that were prepared with a state of many
// tasks.
//
// Each process is this same program, started again with other arguments. Call `run_role` first in
// `main`.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "bench/log/processes.hpp"
#include "cluster/tls.hpp"
#include "cluster/types.hpp"

namespace cluster {
class Runtime;
struct NodeOptions;
}  // namespace cluster

namespace bench {

// Called in the process of a master, before it opens its node.
using SetUpMaster = std::function<void(cluster::Runtime&, cluster::NodeOptions&)>;

// Runs the role of a process that a `Process` started, and returns its exit code. None if a person
// started this program.
std::optional<int> run_role(int argc, char** argv, const SetUpMaster& = {});

// Makes a CA for this process and its masters. Call it before any thread starts.
void use_tls();
bool uses_tls();
cluster::Security security_for(const std::string& certificate_name);

// A child that runs this program with other arguments.
class Process : public Child {
 public:
  explicit Process(std::vector<std::string> words);
};

// Prepares the directory of the only master of a new cluster with this number of open tasks.
bool prepare_master(const std::string& directory, const cluster::Endpoint&, std::uint32_t tasks);

// Returns the arguments for the master of a directory. `join` is the token of a new member, or
// "new" for the only master of an empty cluster.
std::vector<std::string> master_words(const std::string& directory, const cluster::Endpoint&,
                                      const std::string& join = "-");

}  // namespace bench
