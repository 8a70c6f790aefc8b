// `cluster masters`: asks each master for its status.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "client.hpp"
#include "listing.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr Duration master_response_max = std::chrono::seconds(3);

Cell problem_of_master(const MasterInfo& master) {
  if (!master.disk_problem.empty()) return master.disk_problem;
  if (master.needed_features.empty())
    return master.problem.empty() ? Cell::none("") : Cell(master.problem);
  return fmt::format("lacks features in use: {}", fmt::join(master.needed_features, ", "));
}

Listing master_list(const std::vector<MasterInfo>& masters) {
  Listing list({{"id", "MASTER"},
                {"endpoint", "ENDPOINT"},
                {"role", "ROLE"},
                {"term", "TERM"},
                {"leader", "LEADER"},
                {"log_end", "LOG END"},
                {"applied", "APPLIED"},
                {"digest", "DIGEST"},
                {"pid", "PID"},
                {"version", "VERSION"},
                {"problem", "PROBLEM"}});
  for (const MasterInfo& status : masters) {
    Cell endpoint = to_string(status.endpoint);
    if (!status.is_up) {
      list.add({Cell::none(), endpoint, "silent", Cell::none(), Cell::none(), Cell::none(),
                Cell::none(), Cell::none(), Cell::none(), Cell::none(), status.problem});
      continue;
    }
    auto number = [](std::uint64_t n) { return Cell::number(static_cast<std::int64_t>(n)); };
    list.add({number(status.id.value()), endpoint,
              status.leader == status.id && status.id ? "leader" : "follower", number(status.term),
              status.leader ? number(status.leader.value()) : Cell::none(), number(status.log_end),
              number(status.applied), to_hex(ClusterUid(status.digest)), Cell::number(status.pid),
              status.version, problem_of_master(status)});
  }
  return list;
}

int cmd_masters(const ListOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto timeout = std::min<Duration>(options.client.timeout, master_response_max);
  const auto masters = (*client)->master_api().list({.response_timeout = timeout}).get();
  if (!masters) return fail(masters.error());
  print(master_list(*masters), options.json);
  const bool any = std::ranges::any_of(*masters, &MasterInfo::is_up);
  if (!any) complain("no master answers");
  return any ? 0 : 1;
}

}  // namespace

void add_member_removal(CliCommand parent);  // In members.cpp.

void add_masters(CliCommand program) {
  const CliCommand masters = add_list(
      program, "masters", "List masters: which one leads, and how far each log is", cmd_masters);
  add_show(masters, {.noun = "master", .keys = {"id", "endpoint"}},
           [](const Client& client, const std::string&) -> Result<std::string> {
             const auto all =
                 client.master_api().list({.response_timeout = master_response_max}).get();
             if (!all) return all.error();
             return master_list(*all).json();
           });
  add_member_removal(masters);
}

}  // namespace cluster::app
