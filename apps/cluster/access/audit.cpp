// `cluster audit` shows who did what, and which requests were refused.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct AuditCommand {
  ConnectOptions client;
  bool json = false;
  bool json_lines = false;
  AuditOptions filter;
  Duration since{};  // 0: no limit.
  std::vector<std::string> given;
};

void print_audit(const std::vector<AuditEntry>& entries, const AuditCommand& options) {
  const Listing list = list_of(entries);
  if (!options.json_lines) return print(list, options.json);
  for (std::size_t i = 0; i < list.size(); ++i) std::printf("%s\n", list.json_row(i).c_str());
}

int cmd_audit(const AuditCommand& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  AuditOptions filter = options.filter;
  // For the library, 0 means the latest entries. No entry has position 1, which begins the log.
  if (filter.after == 0 && std::ranges::count(options.given, "--after") > 0) filter.after = 1;
  if (options.since > Duration{})
    filter.since = wall_now() - std::chrono::ceil<WallTime::duration>(options.since);
  const auto whole = (*client)->access_api().audit(filter).get();
  if (whole) {
    print_audit(*whole, options);
    return 0;
  }
  if (whole.error().code != Errc::truncated) return fail(whole.error());
  filter.allow_missing = true;  // The next export continues after the remaining entries.
  if (const auto rest = (*client)->access_api().audit(filter).get()) print_audit(*rest, options);
  return fail(whole.error());
}

}  // namespace

void add_audit(CliCommand program) {
  const auto options = std::make_shared<AuditCommand>();
  const CliCommand command = program.add("audit", "Show the audit log: changes and denied requests",
                                         [options] { return cmd_audit(*options); });
  const CliOption json = command.json(options->json);
  command.flag("--json-lines", options->json_lines, "One object on each line").excludes(json);
  command.number("--limit", options->filter.limit,
                 "Only this many entries: the latest, or with --after the earliest; default: all");
  command.duration("--since", options->since,
                   "Only entries since this long ago, or since a time; 0s: all",
                   {.takes_zero = true, .takes_time = true});
  command.number("--after", options->filter.after,
                 "Only entries after this position, to continue an export");
  command.option("--who", options->filter.who,
                 "Only entries whose author has this text in the name");
  command.flag("--refused", options->filter.only_refused, "Only denied requests");
  command.note_given(options->given);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster audit --since 24h --who alice\n"
      "  cluster audit --refused\n"
      "  cluster audit --json-lines --after 4711 >> audit.jsonl");
}

}  // namespace cluster::app
