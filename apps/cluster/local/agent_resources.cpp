#include "agent_resources.hpp"

#include <algorithm>
#include <filesystem>

#include "cluster/agent.hpp"
#include "cluster/gpus.hpp"
#include "local_addresses.hpp"

namespace cluster::app {
namespace {

constexpr std::uint32_t usual_agent_count = 3;

}  // namespace

std::uint32_t AgentShares::count() const {
  return agents.value_or(cpus > 0 || mem > 0 ? usual_agent_count : 1);
}

std::string AgentShares::resources_of(std::uint32_t number, const std::string& directory,
                                      std::uint64_t first_port) const {
  Resources machine = detect_resources();
  auto share = [&](double wanted, Scalar total) {
    return wanted > 0 ? Scalar::from_double(wanted)
                      : Scalar::thousandths(total.in_thousandths() / count());
  };
  Resources part;
  // Agents don't enforce shares of CPUs here, so together they may offer more than there are. Many
  // tasks want a whole one, and scripts that do not choose the agents rely on room for three.
  const Scalar cpus_min = Scalar::whole(agents ? 1 : usual_agent_count / count());
  const Scalar own_cpus = share(cpus, machine.cpus());
  part.set("cpus", cpus > 0 ? own_cpus : std::max(own_cpus, cpus_min));
  Scalar own_mem = share(mem, machine.mem());
  if (mem <= 0) {  // Whole MiB are easier to read in tables than 7693.666.
    own_mem = Scalar::thousandths(own_mem.in_thousandths() / 1000 * 1000);
  }
  part.set("mem", own_mem);
  // Several agents would give the same devices to their tasks.
  if (number == 1) part.set("gpus", Scalar::whole(std::ssize(detect_gpus().all)));
  std::error_code failure;
  const std::filesystem::space_info disk = std::filesystem::space(directory, failure);
  if (!failure) {  // A tenth remains for images, downloads and the system.
    const std::uint64_t megabytes = (disk.capacity >> 20) / 10 * 9 / count();
    part.set("disk", Scalar::whole(static_cast<std::int64_t>(megabytes)));
  }
  std::uint64_t ports = task_ports / count();
  std::uint64_t first = first_port + (number - 1) * ports;
  part.set("ports", Ranges{{.first = first, .end = first + ports}});
  return part.to_string();
}

}  // namespace cluster::app
