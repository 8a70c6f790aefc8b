// Determines where the daemons of a local cluster listen. The addresses come from the masters' own
// directories, and change if another program has taken a port.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/log.hpp"
#include "cluster/result.hpp"
#include "local_cluster.hpp"

namespace cluster::app {

// The tasks of local clusters get these ports. Daemons get lower ones, and the kernel assigns
// higher ones by itself.
inline constexpr std::uint16_t task_port_min = 23'000;
inline constexpr std::uint16_t task_port_end = 32'700;
// The agents of a cluster offer so many ports together. Clusters on one machine begin at different
// ports, so that their tasks don't get the same ones.
inline constexpr std::uint64_t task_ports = 1000;

// Returns a port on 127.0.0.1 that is free now and not among `taken`, and adds it to them. It is
// `usual` if possible, and otherwise outside of the range from which the kernel assigns ports. No
// other `up` chooses it while this process runs.
Result<std::uint16_t> take_free_port(std::vector<std::uint16_t>& taken, std::uint16_t usual = 0);
// Lets others choose a port that this process has taken.
void release_port(std::uint16_t port);
std::vector<std::uint16_t> ports_of(const LocalCluster&);  // Also those for HTTP.

// Sets the endpoints of the daemons that do not run. A master listens at the address in its own
// directory. If another program uses that address, the master gets another port, and the
// directories of all masters that do not run are updated. Running masters without a majority are
// stopped for this.
//
// Returns the masters whose address has changed. The caller must tell the next leader, which
// informs the other members.
Result<std::vector<Peer>> settle_addresses(LocalCluster&);

// Gives another port for HTTP to each daemon that does not run and whose port is in use, and says
// so. Otherwise the address that `up` prints would lead to the other program, often another
// cluster.
Result<void> settle_http(LocalCluster&);

}  // namespace cluster::app
