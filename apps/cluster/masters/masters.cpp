// `cluster masters`: asks each master for its status.
#include "client.hpp"
#include "listing.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

int cmd_masters(const ListOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto timeout = std::min<Duration>(options.client.timeout, std::chrono::seconds(3));
  const auto masters = (*client)->masters({.response_timeout = timeout}).get();
  if (!masters) return fail(masters.error());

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
  bool any = false;
  for (const MasterInfo& status : *masters) {
    Cell endpoint = to_string(status.endpoint);
    if (!status.is_up) {
      list.add({Cell::none(), endpoint, "silent", Cell::none(), Cell::none(), Cell::none(),
                Cell::none(), Cell::none(), Cell::none(), Cell::none(), status.problem});
      continue;
    }
    any = true;
    auto number = [](std::uint64_t n) { return Cell::number(static_cast<std::int64_t>(n)); };
    list.add({number(status.id.value()), endpoint,
              status.leader == status.id && status.id ? "leader" : "follower", number(status.term),
              status.leader ? number(status.leader.value()) : Cell::none(), number(status.log_end),
              number(status.applied), to_hex(ClusterUid(status.digest)), Cell::number(status.pid),
              status.version, Cell::none("")});
  }
  print(list, options.json);
  if (!any) complain("no master answers");
  return any ? 0 : 1;
}

}  // namespace

void add_member_removal(CliCommand parent);  // In members.cpp.

void add_masters(CliCommand program) {
  add_member_removal(add_list(
      program, "masters", "List masters: which one leads, and how far each log is", cmd_masters));
}

}  // namespace cluster::app
