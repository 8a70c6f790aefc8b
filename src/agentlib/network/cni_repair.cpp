#include "agentlib/network/cni_repair.hpp"

#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "agentlib/container/network.hpp"
#include "agentlib/container/network_plugins.hpp"
#include "agentlib/container/packet_rules.hpp"
#include "agentlib/container/run_tool.hpp"
#include "agentlib/process/task_process.hpp"
#include "api/model/agent_network.hpp"
#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

struct CniTask {
  ContainerPlan plan;
  std::string result;
  std::optional<ProcessMark> process;  // None: its command has not started yet.
};

std::vector<CniTask> living_cni_tasks(const std::string& agent_directory) {
  std::vector<CniTask> tasks;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator at(agent_directory + "/tasks", error), end;
       !error && at != end; at.increment(error)) {
    if (at.depth() == 0) continue;  // This is a framework's directory.
    at.disable_recursion_pending();
    const std::string run = at->path().string() + "/run";
    auto result = read_file(run + "/" + network_file);
    const auto supervisor = result ? read_mark(run, supervisor_file) : std::nullopt;
    auto order = supervisor && is_alive(*supervisor) ? read_order(run) : std::nullopt;
    if (!order || !order->container || !uses_cni(*order->container)) continue;
    tasks.push_back(
        {*std::move(order->container), *std::move(result), read_mark(run, started_file)});
  }
  return tasks;
}

// Returns the comment of the task's rules, as iptables-save prints it.
std::string cni_comment(const ContainerPlan& plan, const std::string& prefix) {
  return '"' + prefix + R"(name: \")" + network_name(plan) + R"(\" id: \")" + plan.network_id +
         R"(\"")";
}

// The plugin that made these rules cannot run again, because it also creates the interface.
bool restore_masquerading(const CniTask& task, SubnetAddress address, std::string& why) {
  const std::string chain =
      "CNI-" + chain_digest(network_name(task.plan), task.plan.network_id).substr(0, 24);
  const std::string jump = " -m comment --comment " + cni_comment(task.plan, "") + " -j ";
  std::string rules = "*nat\n:" + chain + " - [0:0]\n";
  rules += "-A " + chain + " -d " + address.text() + jump + "ACCEPT\n";
  rules += "-A " + chain + " ! -d 224.0.0.0/4" + jump + "MASQUERADE\n";
  rules += "-A POSTROUTING -s " + task_address_text(address.address) + jump + chain + "\nCOMMIT\n";
  return run_tool({.program = find_program("iptables-restore"),
                   .arguments = {"--noflush", "--wait=5"},
                   .input = rules,
                   .has_errors = true},
                  why);
}

// Returns true if a rule was missing in `saved`.
bool repair_cni_task(const CniTask& task, const std::string& saved, std::string& problem) {
  const auto lacks = [&](const std::string& text) { return saved.find(text) == saved.npos; };
  const auto address = parse_subnet_address(subnet_address_in(task.result));
  if (!address) return false;
  const std::string source = " -s " + task_address_text(address->address) + "/32 ";
  const std::string path = "/proc/" + std::to_string(task.process->pid) + "/ns/net";
  bool was_missing = false;
  for (const NetworkPlugin& plugin : task.plan.plugins) {
    const bool lacks_ports =
        plugin.program.ends_with("/portmap") && !plugin_setting(plugin, "runtimeConfig").empty() &&
        (lacks(cni_comment(task.plan, "dnat ")) || lacks("-j CNI-HOSTPORT-DNAT"));
    const bool lacks_forwarding =
        plugin.program.ends_with("/firewall") && lacks("-A CNI-FORWARD" + source);
    const bool lacks_masquerading =
        plugin_setting(plugin, "ipMasq") == "true" &&
        lacks("-A POSTROUTING" + source + "-m comment --comment " + cni_comment(task.plan, ""));
    if (!lacks_ports && !lacks_forwarding && !lacks_masquerading) continue;
    was_missing = true;
    std::string why;
    const bool is_done = lacks_masquerading ? restore_masquerading(task, *address, why)
                                            : add_again(task.plan, plugin, path, task.result, why);
    if (!is_done) problem = plugin.program + ": " + why;
  }
  return was_missing;
}

}  // namespace

CniRepair repair_cni_rules(const std::string& agent_directory) {
  CniRepair repair;
  // Tasks are listed first, so the rules of all of them were made before they are read.
  const std::vector<CniTask> tasks = living_cni_tasks(agent_directory);
  std::string saved;
  if (tasks.empty() || !run_tool({.program = find_program("iptables-save")}, saved)) return repair;
  for (const CniTask& task : tasks) {
    if (!task.process) repair.is_complete = false;
    if (!task.process || !is_alive(*task.process)) continue;
    if (!repair_cni_task(task, saved, repair.problem)) continue;
    ++repair.repaired;
    // Its supervisor may have cleaned up just before the repair.
    if (!is_alive(*task.process))
      remove_packet_rules(network_name(task.plan), task.plan.network_id);
  }
  repair.is_complete = repair.is_complete && repair.problem.empty();
  return repair;
}

}  // namespace cluster::agentlib
