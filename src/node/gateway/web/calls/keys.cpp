#include "node/gateway/web/calls/keys.hpp"

#include <algorithm>
#include <limits>
#include <utility>
#include "api/wire/member_messages.hpp"
#include "base/field_json.hpp"
#include "base/text/base64.hpp"
#include "base/text/json_writer.hpp"
#include "node/gateway/web/change_json.hpp"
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

void write_key_fields(JsonWriter& out, const KeyValue& key) {
  std::string value;
  append_base64(key.value.view(), value);
  out.field("key", key.key);
  out.field("value", value);
  out.field("revision", key.modified.value());
  out.field("version", key.version);
}

Result<std::string> keys_json(const WebCall& web, const registry::KeyAnswer& answer) {
  if (!answer.succeeded)
    return Error{Errc::conflict, "the key does not have the expected revision; read it again"};
  std::string text;
  JsonWriter out(text);
  out.open_object();
  if (!web.is_get()) {
    out.field("revision", answer.revision.value());
  } else if (const auto& range = std::get<RangeResult>(answer.results.front()); web.is({"keys"})) {
    out.field("revision", range.revision.value());
    out.field("has_more", range.has_more);
    out.key("keys");
    out.open_array();
    for (const KeyValue& key : range.keys) {
      out.open_object();
      write_key_fields(out, key);
      out.close_object();
    }
    out.close_array();
  } else {
    if (range.keys.empty()) return Error{Errc::not_found, "no key " + web.path[1]};
    write_key_fields(out, range.keys.front());
  }
  out.close_object();
  return text;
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

std::string key_changes_json(const WatchBatch& batch) {
  std::string text;
  JsonWriter out(text);
  out.open_object();
  out.field("revision", batch.upto.value());
  out.key("changes");
  out.open_array();
  for (const KeyEvent& event : batch.events) {
    out.open_object();
    write_key_fields(out, event.now);
    out.field("is_deleted", event.kind == KeyEvent::Kind::deleted);
    out.close_object();
  }
  out.close_array();
  out.close_object();
  return text;
}

}  // namespace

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
  co_return key_changes_json(news->batch);
}

}  // namespace cluster::gateway
