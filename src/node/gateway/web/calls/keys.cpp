#include "node/gateway/web/calls/keys.hpp"

#include <algorithm>
#include <limits>
#include <utility>
#include "api/wire/member_messages.hpp"
#include "base/field_json.hpp"
#include "base/reasons/reasons.hpp"
#include "base/text/base64.hpp"
#include "node/gateway/web/change_json.hpp"
#include "node/gateway/web/response_tables.hpp"
#include "registry/client/remote_keys.hpp"

namespace cluster::gateway {
namespace {

constexpr std::uint32_t key_wait_max = 60;  // Seconds.

Result<Transaction> transaction_of(const WebCall& web) {
  if (web.is({"keys"})) {
    KeyRange range = KeyRange::prefix(web.parameter("prefix"));
    if (const std::string after = web.parameter("after"); !after.empty())
      range = range.after(after);
    return Transaction{.then = {ReadKeys{.range = std::move(range)}}};
  }
  const std::string& key = web.path[1];
  if (web.is_get()) return Transaction{.then = {ReadKeys{.range = KeyRange::key(key)}}};
  Transaction change;
  if (web.is({"keys", "*"})) {
    change.then.emplace_back(PutKey{.key = key, .value = Bytes(web.request.body)});
  } else {
    if (auto empty = expect_no_fields(web); !empty) return std::move(empty).error();
    change.then.emplace_back(DeleteKeys{.range = KeyRange::key(key)});
  }
  if (const wire::ChangeGuard guard = *web.guard(); guard.has_revision) {
    change.when.push_back(Compare::to_modified(key, Compare::Is::equal, Revision(guard.revision)));
  }
  return change;
}

std::string value_in_base64(const KeyValue& key) {
  std::string value;
  append_base64(key.value.view(), value);
  return value;
}

const FieldTable<KeyValue>& key_table() {
  using Row = KeyValue;
  static const auto& table = *new FieldTable<Row>(
      "Key", "A key. `revision` is that of its last change, and `version` counts its changes.",
      {{"key", &Row::key},
       {"value", value_in_base64, SchemaType{"base64"}},
       {"revision", [](const Row& row) { return row.modified.value(); }},
       {"version", &Row::version}});
  return table;
}

const FieldTable<KeyEvent>& key_change_table() {
  using Row = KeyEvent;
  static const auto& table = *new FieldTable<Row>(
      "KeyChange", "A key that was set or deleted.",
      {{key_table(), &Row::now},
       {"is_deleted", [](const Row& row) { return row.kind == KeyEvent::Kind::deleted; }}});
  return table;
}

Result<std::string> keys_json(const WebCall& web, const registry::KeyAnswer& answer) {
  if (!answer.succeeded)
    return Error{Errc::conflict, "the key does not have the expected revision; read it again"};
  if (!web.is_get()) return key_revision_table().json(answer.revision);
  const auto& range = std::get<RangeResult>(answer.results.front());
  if (web.is({"keys"})) return key_list_table().json(range);
  if (range.keys.empty()) return reasons::not_found("key", web.path[1]);
  return key_table().json(range.keys.front());
}

Result<wire::WatchKeys> key_watch_of(const WebCall& web) {
  std::uint64_t after = 0;
  std::uint32_t seconds = 0;
  const std::string wait = web.parameter("wait");
  if (!fields::read_number(web.parameter("after"), after) ||
      after == std::numeric_limits<std::uint64_t>::max() ||
      (!wait.empty() && !fields::read_number(wait, seconds))) {
    return Error{Errc::invalid_argument, "after is a revision, and wait a number of seconds"};
  }
  const registry::KeyWatchRequest watch{.space = web.parameter("namespace"),
                                        .range = KeyRange::prefix(web.parameter("prefix")),
                                        .from = Revision(after).next()};
  return wire::WatchKeys{.what = registry::encode(watch),
                         .wait = std::chrono::seconds(std::min(seconds, key_wait_max))};
}

}  // namespace

const FieldTable<RangeResult>& key_list_table() {
  using Row = RangeResult;
  static const auto& table =
      *new FieldTable<Row>("KeyList", "Keys in order, up to 1 MiB.",
                           {{"revision", [](const Row& row) { return row.revision.value(); }},
                            {"has_more", &Row::has_more},
                            {"keys", &Row::keys, key_table()}});
  return table;
}

const FieldTable<Revision>& key_revision_table() {
  using Row = Revision;
  static const auto& table =
      *new FieldTable<Row>("KeyRevision", "The revision of the store after a change.",
                           {{"revision", [](const Row& row) { return row.value(); }}});
  return table;
}

const FieldTable<WatchBatch>& key_changes_table() {
  using Row = WatchBatch;
  static const auto& table =
      *new FieldTable<Row>("KeyChanges", "All changes up to `revision`, in order.",
                           {{"revision", [](const Row& row) { return row.upto.value(); }},
                            {"changes", &Row::events, key_change_table()}});
  return table;
}

Op<std::string> serve_keys(calls::Call call, WebCall web) {
  auto transaction = transaction_of(web);
  if (!transaction) co_return transaction.error();
  const registry::KeyCommand command{.request = {},
                                     .stamp = {},
                                     .space = web.parameter("namespace"),
                                     .body = *std::move(transaction)};
  const wire::AskKeys request{registry::encode(command)};
  const auto response = co_await call.ask<wire::KeysAnswer>(request);
  if (!response) co_return response.error();
  const auto answer = registry::decode_answer(response->answer.view());
  if (!answer) co_return answer.error();
  if (!*answer) co_return answer->error();
  co_return keys_json(web, **answer);
}

Op<std::string> serve_key_changes(calls::Call call, WebCall web) {
  const auto request = key_watch_of(web);
  if (!request) co_return request.error();
  const auto response = co_await call.ask<wire::KeyEvents>(*request);
  if (!response) co_return response.error();
  const auto news = registry::decode_key_news(response->batch.view());
  if (!news) co_return news.error();
  if (news->end && news->batch.events.empty()) co_return news->end->error;
  co_return key_changes_table().json(news->batch);
}

}  // namespace cluster::gateway
