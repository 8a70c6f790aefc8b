// `cluster kv watch`: prints each change once, until Ctrl-C.
#include <fmt/format.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <memory>
#include <utility>

#include "cli.hpp"
#include "json.hpp"
#include "key_session.hpp"
#include "key_text.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct WatchKeysOptions {
  KeyOptions keys;
  std::string key;
  bool is_prefix = false;
  std::uint64_t from = 0;  // 0: from now on.
  bool previous = false;   // Also print previous values.
};

std::string text_of(const KeyEvent& event, bool json) {
  const bool is_put = event.kind == KeyEvent::Kind::put;
  if (json) {
    Json line = {{"revision", event.now.modified.value()}, {"event", is_put ? "put" : "deleted"}};
    set_bytes(line, "key", event.now.key);
    if (is_put) {
      set_bytes(line, "value", event.now.value.view());
      line["created"] = event.now.created.value();
      line["version"] = event.now.version;
      if (event.now.lease) line["lease"] = lease_text(event.now.lease);
    }
    if (event.before) line["previous"] = app::json_of(*event.before);
    return dump_json(line) + "\n";
  }
  return fmt::format("{}\t{}\t{}{}{}\n", event.now.modified.value(), is_put ? "put" : "deleted",
                     word_of(event.now.key), is_put ? "\t" + word_of(event.now.value.view()) : "",
                     event.before ? "\twas\t" + word_of(event.before->value.view()) : "");
}

// Prints a whole batch at once.
int print_batch(const WatchBatch& batch, bool json) {
  std::string text;
  for (const KeyEvent& event : batch.events) text += text_of(event, json);
  std::fwrite(text.data(), 1, text.size(), stdout);
  if (std::fflush(stdout) == 0) return 0;
  if (errno == EPIPE) return 128 + SIGPIPE;  // The reader has closed the pipe, as in `| head`.
  return fail({Errc::failed, std::string("cannot write: ") + std::strerror(errno)});
}

int cmd_kv_watch(const WatchKeysOptions& options) {
  auto session = KeySession::open(options.keys);
  if (!session) return fail(session.error());
  const KeyRange range =
      options.is_prefix ? KeyRange::prefix(options.key) : KeyRange::key(options.key);
  // Reading the range first shows that the cluster exists; later, the watch waits for it to come
  // back. It also gives the revision for "from now on", which follows all acknowledged changes,
  // whichever master answers.
  auto now = (*session)->range(range, {.limit = 1, .keys_only = true});
  if (!now) return fail(now.error());
  const Revision from = options.from != 0 ? Revision(options.from) : now->revision.next();
  auto watch = (*session)->keys().watch(
      range, {.from = from, .wants_previous = options.previous, .wants_progress = true},
      (*session)->call());
  if (!watch) return fail(watch.error());
  for (;;) {
    auto batch = (*session)->wait_for_news(watch->next());
    if (!batch) return fail(batch.error());
    if (int code = print_batch(*batch, options.keys.json); code != 0) return code;
  }
}

}  // namespace

void add_kv_watch(CliCommand kv) {
  const auto options = std::make_shared<WatchKeysOptions>();
  const CliCommand command = kv.add("watch", "Print changes as they happen, until Ctrl-C",
                                    [options] { return cmd_kv_watch(*options); });
  command.option("KEY", options->key, "The key").required();
  command.flag("--prefix", options->is_prefix, "All keys that begin with it");
  command.number("--from", options->from,
                 "From this revision on, if it is still kept; default: from now on");
  command.flag("--previous", options->previous, "Also print the value that was there before");
  add_keys(command, options->keys);
  command.footer(
      "Examples:\n"
      "  cluster kv watch config/limit\n"
      "  cluster kv watch --prefix service/web/ --from 1041\n"
      "  cluster kv watch --prefix config/ --previous\n\n"
      "One line for each change: revision, tab, `put` or `deleted`, tab, key, tab, value (quoted "
      "as\n"
      "by `range`); --previous adds tab, `was`, tab, old value if the key existed. Each change is\n"
      "printed exactly once, even if masters die. If the revision in --from is no longer kept, "
      "the\n"
      "exit code is 1 and the message names the oldest one to continue from.");
}

}  // namespace cluster::app
