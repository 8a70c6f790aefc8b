// `cluster kv`: reads and changes users' keys through any master.
#include <fmt/format.h>

#include <cstdio>
#include <memory>
#include <utility>

#include "cli.hpp"
#include "cluster/recipes.hpp"
#include "input_file.hpp"
#include "json.hpp"
#include "key_session.hpp"
#include "key_text.hpp"
#include "listing.hpp"
#include "missing_object.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct PutKeyOptions {
  KeyOptions keys;
  std::string key;
  std::string value;  // "-": standard input.
  Duration lease{};   // The key's time to live. 0: no limit.
  std::optional<std::uint64_t> if_version;
  bool if_absent = false;
};

struct GetKeyOptions {
  KeyOptions keys;
  std::string key;
  std::uint64_t revision = 0;
  bool raw = false;  // Print only the value.
};

struct RangeKeysOptions {
  KeyOptions keys;
  std::optional<std::string> prefix;
  std::optional<std::string> from;
  std::optional<std::string> to;
  std::uint64_t revision = 0;
  std::size_t limit = 0;
  bool keys_only = false;
};

struct DeleteKeysOptions {
  KeyOptions keys;
  std::string key;
  bool is_prefix = false;
};

struct TransactOptions {
  KeyOptions keys;
  std::string file = "-";
};

void print_bytes(const std::string& text) { std::fwrite(text.data(), 1, text.size(), stdout); }

// Returns the range that a transaction with one operation has read.
Result<RangeResult> range_of(Result<TransactionResult> answer) {
  if (!answer) return std::move(answer).error();
  const bool is_range =
      answer->results.size() == 1 && std::holds_alternative<RangeResult>(answer->results[0]);
  if (!is_range) return Error{Errc::protocol, "the answer is of another kind than the question"};
  return std::get<RangeResult>(std::move(answer->results[0]));
}

int no_key(const std::string& key, std::uint64_t revision = 0) {
  return fail(
      missing_object("key", std::string(key),
                     "there is no key " + word_of(key) +
                         (revision != 0 ? " at revision " + std::to_string(revision) : "")));
}

std::string line_of(const KeyValue& one, bool keys_only) {
  return word_of(one.key) + (keys_only ? "" : "\t" + word_of(one.value.view())) + "\n";
}

int cmd_kv_put(const PutKeyOptions& options) {
  auto session = KeySession::open(options.keys);
  if (!session) return fail(session.error());
  PutKey put{.key = options.key, .value = Bytes(ByteView(options.value))};
  if (options.value == "-") {
    auto value = read_bytes("-");
    if (!value) return fail(value.error());
    put.value = Bytes(*std::move(value));
  }
  if (options.lease > Duration{}) {
    auto granted = (*session)->wait((*session)->keys().grant_lease(options.lease, false));
    if (!granted) return fail(granted.error());
    put.lease = granted->id;
  }
  const LeaseId lease = put.lease;
  Transaction transaction{.then = {std::move(put)}};
  if (options.if_version || options.if_absent) {  // A key that is absent has version 0.
    transaction.when = {
        Compare::to_version(options.key, Compare::Is::equal, options.if_version.value_or(0))};
    transaction.otherwise = {
        ReadKeys{.range = KeyRange::key(options.key), .options = {.keys_only = true}}};
  }
  auto answer = (*session)->change(std::move(transaction));
  if (!answer) return fail(answer.error());
  if (!answer->succeeded) {
    if (lease) static_cast<void>((*session)->wait((*session)->keys().revoke_lease(lease)));
    auto found = range_of(std::move(answer));
    if (!found) return fail(found.error());
    return fail(
        {Errc::conflict,
         "nothing was put: " + (found->keys.empty()
                                    ? "there is no key " + word_of(options.key)
                                    : fmt::format("the key {} is there, at version {}",
                                                  word_of(options.key), found->keys[0].version))});
  }
  if (options.keys.json) {
    Json json = {{"revision", answer->revision.value()}};
    if (lease) json["lease"] = lease_text(lease);
    print_json(json);
    return 0;
  }
  print_bytes(fmt::format(
      "revision {}{}\n", answer->revision.value(),
      lease ? fmt::format(", lease {} of {}", lease_text(lease), to_text(options.lease)) : ""));
  return 0;
}

int cmd_kv_get(const GetKeyOptions& options) {
  auto session = KeySession::open(options.keys);
  if (!session) return fail(session.error());
  auto found =
      (*session)->range(KeyRange::key(options.key), {.at = Revision(options.revision), .limit = 1});
  if (!found) return fail(found.error());
  if (found->keys.empty()) return no_key(options.key, options.revision);
  const KeyValue& one = found->keys.front();
  if (options.keys.json) {
    Json json = app::json_of(one);
    json["revision"] = found->revision.value();
    print_json(json);
  } else {
    print_bytes(std::string(one.value.view()) + (options.raw ? "" : "\n"));
  }
  return 0;
}

int cmd_kv_range(const RangeKeysOptions& options) {
  KeyRange range = options.prefix ? KeyRange::prefix(*options.prefix)
                   : options.to   ? KeyRange::between(options.from.value_or(""), *options.to)
                                  : KeyRange::from(options.from.value_or(""));
  if (range.is_empty()) {
    return fail(Error{Errc::invalid_argument, "--to is not after --from: no key is between them"});
  }
  auto session = KeySession::open(options.keys);
  if (!session) return fail(session.error());
  auto found = (*session)->range(
      range,
      {.at = Revision(options.revision), .limit = options.limit, .keys_only = options.keys_only});
  if (!found) return fail(found.error());
  if (options.keys.json) {
    Json list = Json::array();
    for (const KeyValue& one : found->keys) list.push_back(app::json_of(one, !options.keys_only));
    print_json({{"revision", found->revision.value()},
                {"count", found->count},
                {"has_more", found->has_more},
                {"keys", std::move(list)}});
    return 0;
  }
  for (const KeyValue& one : found->keys) print_bytes(line_of(one, options.keys_only));
  return 0;
}

int cmd_kv_del(const DeleteKeysOptions& options) {
  auto session = KeySession::open(options.keys);
  if (!session) return fail(session.error());
  KeyRange range = options.is_prefix ? KeyRange::prefix(options.key) : KeyRange::key(options.key);
  auto erased =
      (*session)->wait(erase_all((*session)->keys(), std::move(range), (*session)->call()));
  if (!erased) return fail(erased.error());
  if (options.keys.json) {
    print_json({{"revision", erased->revision.value()}, {"deleted", erased->deleted}});
  } else if (erased->deleted > 0) {
    print_bytes(fmt::format("{} deleted, revision {}\n", count_of(erased->deleted, "key"),
                            erased->revision.value()));
  }
  if (erased->deleted > 0) return 0;
  if (!options.is_prefix) return no_key(options.key);
  return fail({Errc::not_found, "no key begins with " + word_of(options.key)});
}

Json result_json(const OperationResult& result) {
  if (std::holds_alternative<PutResult>(result)) return {{"put", true}};
  if (const auto* deletion = std::get_if<DeleteResult>(&result)) {
    return {{"deleted", deletion->deleted}};
  }
  const auto& range = std::get<RangeResult>(result);
  Json list = Json::array();
  for (const KeyValue& one : range.keys) list.push_back(app::json_of(one));
  return {{"keys", std::move(list)}, {"has_more", range.has_more}};
}

std::string text_of(const OperationResult& result) {
  if (std::holds_alternative<PutResult>(result)) return "put\n";
  if (const auto* deletion = std::get_if<DeleteResult>(&result)) {
    return "deleted " + std::to_string(deletion->deleted) + "\n";
  }
  const auto& range = std::get<RangeResult>(result);
  std::string text =
      fmt::format("read {}{}\n", range.keys.size(), range.has_more ? ", and there are more" : "");
  for (const KeyValue& one : range.keys) text += "  " + line_of(one, false);
  return text;
}

int cmd_kv_txn(const TransactOptions& options) {
  auto text = read_text(options.file);
  if (!text) return fail(text.error());
  auto transaction = parse_transaction(*text);
  if (!transaction) return fail(transaction.error());
  auto session = KeySession::open(options.keys);
  if (!session) return fail(session.error());
  auto answer = (*session)->change(*std::move(transaction));
  if (!answer) return fail(answer.error());
  if (options.keys.json) {
    Json list = Json::array();
    for (const OperationResult& result : answer->results) list.push_back(result_json(result));
    print_json({{"succeeded", answer->succeeded},
                {"revision", answer->revision.value()},
                {"results", std::move(list)}});
  } else {
    print_bytes(fmt::format("{}, revision {}\n", answer->succeeded ? "then" : "else",
                            answer->revision.value()));
    for (const OperationResult& result : answer->results) print_bytes(text_of(result));
  }
  return answer->succeeded ? 0 : 1;
}

void add_put(CliCommand kv) {
  const auto options = std::make_shared<PutKeyOptions>();
  const CliCommand command =
      kv.add("put", "Store a value under a key", [options] { return cmd_kv_put(*options); });
  command.option("KEY", options->key, "The key: 1 to 4096 bytes").required();
  command.option("VALUE", options->value, "The value; -: read it from standard input").required();
  command.duration(
      "--lease", options->lease,
      "The key is deleted after this time, unless its lease is renewed; 0s: never",
      {.least = KeyLimits{}.lease_ttl_min, .most = KeyLimits{}.lease_ttl_max, .takes_zero = true});
  const CliOption version =
      command.number("--if-version", options->if_version,
                     "Only if the key has this version: how often it was put since it was made");
  command.flag("--if-absent", options->if_absent, "Only if the key does not exist")
      .excludes(version);
  add_keys(command, options->keys);
  command.footer(
      "Examples:\n"
      "  cluster kv put config/limit 8\n"
      "  cluster kv put image - < image.png\n"
      "  cluster kv put --if-absent leader host-7\n"
      "  cluster kv put --lease 30s service/web/host-7 10.0.0.7:8080\n\n"
      "Prints the revision of the change. The change is applied exactly once, also after retries.\n"
      "The exit code is 1 if the condition does not hold.");
}

void add_get(CliCommand kv, const char* name, const char* help) {
  const auto options = std::make_shared<GetKeyOptions>();
  const CliCommand command = kv.add(name, help, [options] { return cmd_kv_get(*options); });
  command.option("KEY", options->key, "The key").required();
  command.number("--revision", options->revision,
                 "The value at this revision, if it is still kept");
  command.flag("--raw", options->raw,
               "Print only the value's bytes, without a line break at the end");
  add_keys(command, options->keys);
  command.footer(
      "Examples:\n"
      "  cluster kv get config/limit\n"
      "  cluster kv get --raw image > image.png\n"
      "  cluster kv get --json config/limit      # with its revisions, version and lease\n\n"
      "The value is at least as new as every change that was committed before. The exit code is 1 "
      "if\n"
      "the key does not exist.");
}

void add_range(CliCommand kv, const char* name, const char* help) {
  const auto options = std::make_shared<RangeKeysOptions>();
  const CliCommand command = kv.add(name, help, [options] { return cmd_kv_range(*options); });
  const CliOption prefix =
      command.option("prefix", options->prefix, "Only keys that begin with this");
  command.option("--from", options->from, "The first key").excludes(prefix);
  command.option("--to", options->to, "The key to stop before").excludes(prefix);
  command.number("--revision", options->revision, "The keys at this revision, if it is still kept");
  command.number("--limit", options->limit, "At most this many keys; 0: no limit");
  command.flag("--keys-only", options->keys_only, "Print only the keys");
  add_keys(command, options->keys);
  command.footer(
      "Examples:\n"
      "  cluster kv range config/\n"
      "  cluster kv range --from a --to b --limit 10 --keys-only\n"
      "  cluster kv range lock/nightly/          # who holds the lock, and who waits for it\n\n"
      "One line for each key: key, tab, value. Anything but a plain word is in double quotes, "
      "with\n"
      "\\n, \\t, \\r, \\\", \\\\ and \\xHH. In JSON, bytes that are not UTF-8 are in "
      "\"key_base64\" and\n"
      "\"value_base64\". The whole list is from one revision, however long it is.");
}

void add_del(CliCommand kv, const char* name, const char* help) {
  const auto options = std::make_shared<DeleteKeysOptions>();
  const CliCommand command = kv.add(name, help, [options] { return cmd_kv_del(*options); });
  command.option("KEY", options->key, "The key").required();
  command.flag("--prefix", options->is_prefix, "All keys that begin with it");
  add_keys(command, options->keys);
  command.footer(
      "Examples:\n  cluster kv del config/limit\n  cluster kv del --prefix config/\n\n"
      "Up to 10,000 keys are deleted at once; more are deleted in several steps, between which "
      "others\n"
      "can see the rest. The exit code is 1 if there was nothing to delete.");
}

void add_txn(CliCommand kv) {
  const auto options = std::make_shared<TransactOptions>();
  const CliCommand command =
      kv.add("txn", "Run a transaction: check conditions, then change all or nothing",
             [options] { return cmd_kv_txn(*options); });
  command.option("file", options->file, "The file with the transaction; -: standard input")
      .shows_default();
  add_keys(command, options->keys);
  command.footer(
      "Examples:\n"
      "  cluster kv txn <<'END'\n"
      "  when                             # all conditions must hold; may be left out\n"
      "    version account/a = 3\n"
      "    exists account/b\n"
      "  then                             # runs if they hold, as one change\n"
      "    put account/a 70\n"
      "    put account/b 130\n"
      "  else                             # runs if not; may be left out\n"
      "    range account/\n"
      "  END\n\n"
      "Conditions: exists KEY, missing KEY; value|version|created|modified|lease KEY =|!=|<|> "
      "WHAT.\n"
      "Operations: put KEY VALUE [lease LEASE], get KEY, range PREFIX, del KEY, del-prefix "
      "PREFIX.\n"
      "A transaction may change each key only once. Words are quoted as `cluster kv range` prints\n"
      "them; # begins a comment.\n\n"
      "The first line of output says which part ran, followed by one line for each operation.\n"
      "The exit code is 0 for `then` and 1 for `else`.");
}

}  // namespace

void add_kv_watch(CliCommand kv);        // In kv_watch.cpp.
void add_kv_maintenance(CliCommand kv);  // In kv_maintenance.cpp.

void add_kv(CliCommand program) {
  const CliCommand kv = program.add("kv", "Read, change and watch the key-value store");
  kv.footer(
      "Examples:\n"
      "  cluster kv put config/limit 8\n"
      "  cluster kv get config/limit\n"
      "  cluster kv range config/\n"
      "  cluster kv watch --prefix config/\n"
      "  cluster kv del config/limit\n\n"
      "`cluster kv COMMAND --help` has examples for each command.");
  add_put(kv);
  add_get(kv, "get", "Print the value of a key");
  add_get(kv, "show", "The same as `get`");
  add_range(kv, "range", "List keys and values in the order of their bytes");
  add_range(kv, "list", "The same as `range`");
  add_del(kv, "del", "Delete a key, or all keys with a prefix");
  add_del(kv, "remove", "The same as `del`");
  add_txn(kv);
  add_kv_watch(kv);
  add_kv_maintenance(kv);
}

}  // namespace cluster::app
