#include "client/doctor/directories.hpp"

#include <fmt/format.h>

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <algorithm>
#include <utility>

#include "base/files/checkpoint_names.hpp"
#include "client/masters/reports.hpp"
#include "cluster/client.hpp"
#include "replog/protocol/second_log.hpp"
#include "replog/recovery/inspection.hpp"

namespace cluster::calls {
namespace {

// A client reaches only one socket, so each node needs its own.
std::optional<NodeStatus> ask_local_node(const std::string& directory) {
  Runtime runtime = Runtime::threads({.security = Insecure{}, .deliver_on_node_thread = true});
  const auto client = Client::connect(runtime, {.socket = directory, .timeout = report_timeout});
  if (!client) return std::nullopt;
  auto status = client->monitoring_api().node_status().get();
  if (!status) return std::nullopt;
  return *std::move(status);
}

std::vector<MemberInfo> members_of(const replog::Configuration& configuration) {
  std::vector<MemberInfo> members;
  for (const auto& member : configuration.all()) {
    members.push_back({.id = member.id,
                       .endpoint = member.endpoint,
                       .role = member.role,
                       .has_joined = member.incarnation != 0});
  }
  return members;
}

bool has_file_at(const std::string& path) {
  struct stat file {};
  return ::stat(path.c_str(), &file) == 0;
}

// The agent of a node has a subdirectory, and `cluster agent` the directory itself.
void find_agent_checkpoint(SeenDirectory& seen) {
  for (const std::string& agent : {seen.path + "/agent", seen.path}) {
    if (!has_file_at(agent + agentlib::checkpoint_folder)) continue;
    seen.checkpoint = agent + agentlib::checkpoint_folder;
    seen.is_checkpoint_damaged =
        has_file_at(seen.checkpoint + "/" + agentlib::checkpoint_damage_mark);
    return;
  }
}

SeenDirectory read_node_directory(const std::string& path) {
  SeenDirectory seen{.path = path, .is_joined = is_joined_directory(path)};
  struct statvfs disk {};
  if (::statvfs(path.c_str(), &disk) == 0 && disk.f_blocks != 0) {
    seen.bytes_free = std::uint64_t{disk.f_bavail} * disk.f_frsize;
  }
  find_agent_checkpoint(seen);
  seen.node = ask_local_node(path);
  seen.is_in_use = replog::is_directory_in_use(path);
  if (auto whole = replog::check_not_recovering(path); !whole) {
    seen.problem = whole.error();
    return seen;
  }
  auto found = replog::inspect_directory(path, replog::InspectionDepth::quick);
  if (!found) {
    seen.problem = std::move(found).error();
    return seen;
  }
  seen.cluster = found->directory.identity.cluster;
  seen.member = found->directory.identity.member;
  // Its members and positions say nothing about the cluster.
  if (found->recovered.configuration.record().is_second_log) {
    seen.problem = replog::second_log_error("this directory", seen.member);
    return seen;
  }
  seen.chosen_end = found->recovered.chosen_end;
  seen.end = std::max(found->end, found->recovered.chosen_end);
  seen.members = members_of(found->recovered.configuration);
  // While the directory is in use, its end may look damaged because a write is in progress.
  if (!seen.is_in_use) seen.problem = std::move(found->fatal);
  if (found->directory.is_copy) {
    seen.problem = Error{Errc::wrong_cluster,
                         fmt::format("this is a copy of member {}'s directory, and copies never "
                                     "vote; `cluster recover --help` says when one may be adopted",
                                     seen.member.value())};
  }
  return seen;
}

}  // namespace

bool is_joined_directory(const std::string& path) {
  return has_file_at(path + "/node.conf") || has_file_at(path + "/pki/identity.json");
}

void inspect_node_directory(const std::string& path, Evidence& seen) {
  const auto& node = seen.directories.emplace_back(read_node_directory(path)).node;
  seen.is_joined |= seen.directories.back().is_joined;
  seen.is_loss_confirmed |=
      node && node->voters != 0 && !is_majority(node->voters_up, node->voters);
}

void take_addresses_from_nodes(Evidence& seen) {
  for (const SeenDirectory& one : seen.directories) {
    if (!one.node || one.node->moved_to.empty()) continue;
    const auto member = std::ranges::find(seen.members, one.node->self, &SeenMember::id);
    if (member != seen.members.end()) member->moved_to = one.node->moved_to;
  }
}

void take_members_from_directories(Evidence& seen) {
  if (!seen.members.empty()) return;
  const SeenDirectory* best = nullptr;
  for (const SeenDirectory& one : seen.directories) {
    if (!one.members.empty() && (best == nullptr || one.chosen_end > best->chosen_end)) best = &one;
  }
  if (best == nullptr) return;
  for (const MemberInfo& member : best->members) {
    if (!member.has_joined) continue;
    SeenMember one{.id = member.id, .endpoint = member.endpoint, .role = member.role};
    for (const SeenDirectory& directory : seen.directories) {
      one.is_up = one.is_up || (directory.member == member.id && directory.is_in_use);
    }
    seen.members.push_back(std::move(one));
  }
}

}  // namespace cluster::calls

namespace cluster {

std::vector<Finding> diagnose_directories(const std::vector<std::string>& directories,
                                          std::optional<Error> connect_error) {
  calls::Evidence seen{.unreachable = std::move(connect_error)};
  for (const std::string& path : directories) calls::inspect_node_directory(path, seen);
  calls::take_members_from_directories(seen);
  return calls::diagnose(seen);
}

}  // namespace cluster
