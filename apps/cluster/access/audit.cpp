// `cluster audit` shows who did what, and which requests were refused.
#include <algorithm>
#include <cstdio>
#include <limits>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "listing.hpp"
#include "operator/lists/lists.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct AuditOptions {
  ConnectOptions client;
  bool json = false;
  bool json_lines = false;
  std::uint32_t limit = 1000;
  Duration since{};         // 0: no limit.
  std::uint64_t after = 0;  // Only rows after this position.
  std::string who;          // A part of the name.
  bool refused = false;     // Only refused requests.
};

int cmd_audit(const AuditOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const bool has_filter =
      options.since > Duration{} || options.after > 0 || options.refused || !options.who.empty();
  const std::uint32_t asked =
      has_filter ? std::numeric_limits<std::uint32_t>::max() : options.limit;
  auto audit = (*client)->ask<wire::AuditRows>(wire::GetAudit{.limit = asked});
  if (!audit) return fail(audit.error());
  const WallTime now = wall_now();
  std::erase_if(audit->rows, [&](const AuditRecord& row) {
    return row.position <= options.after || (options.refused && row.refused.empty()) ||
           row.who.find(options.who) == std::string::npos ||
           (options.since > Duration{} && now - row.at > options.since);
  });
  const std::size_t extra =
      audit->rows.size() - std::min<std::size_t>(options.limit, audit->rows.size());
  audit->rows.erase(audit->rows.begin(), audit->rows.begin() + static_cast<std::ptrdiff_t>(extra));
  const Listing list(operators::list_of(*audit));
  if (!options.json_lines) {
    list.print(options.json);
    return 0;
  }
  for (std::size_t i = 0; i < list.size(); ++i) std::printf("%s\n", list.json_row(i).c_str());
  return 0;
}

}  // namespace

void add_audit(CliCommand program) {
  const auto options = std::make_shared<AuditOptions>();
  const CliCommand command =
      program.add("audit", "List who did what, from where, and what was refused",
                  [options] { return cmd_audit(*options); });
  const CliOption json =
      command.flag("--json", options->json, "An array of objects instead of a table");
  command.flag("--json-lines", options->json_lines, "One object on each line").excludes(json);
  command.number("--limit", options->limit, "At most this many entries, the latest ones")
      .shows_default();
  command.duration("--since", options->since,
                   "Only entries since this long ago, or since a time; 0s: all",
                   {.takes_zero = true, .takes_time = true});
  command.number("--after", options->after,
                 "Only entries after this position, to continue an export");
  command.option("--who", options->who, "Only entries whose author has this text in the name");
  command.flag("--refused", options->refused, "Only refused requests");
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster audit --since 24h --who alice\n"
      "  cluster audit --refused\n"
      "  cluster audit --json-lines --limit 100000 --after 4711 >> audit.jsonl");
}

}  // namespace cluster::app
