#include "adapters/hosting/key_records.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "api/model/api_setting.hpp"
#include "api/wire/member_messages.hpp"
#include "registry/client/remote_keys.hpp"

namespace cluster::hosting {
namespace {

constexpr auto receipt_lifetime = std::chrono::minutes(10);
constexpr Duration keys_retry_pause = std::chrono::milliseconds(50);
constexpr std::size_t removals_max = 5000;
constexpr std::string_view record_prefix = "records/";

std::string stored_key(const std::string& key) { return std::string(record_prefix) + key; }

std::string receipts_at(WallTime time) {
  return fmt::format("receipts/{:012}", time.time_since_epoch() / std::chrono::seconds(1));
}

Record record_of(const KeyValue& stored) {
  return {stored.key.substr(record_prefix.size()), std::string(stored.value.view()),
          stored.modified.value()};
}

template <class Answer>
Result<Answer> ask_through_failover(const calls::Call& call, const wire::AdminBody& request) {
  const Time deadline = call.host().now() + call.timeout() + admin::requested_wait(request);
  for (bool may_be_applied = false;;) {
    auto response = call.ask<Answer>(request).get();
    if (response) return response;
    Error error = response.error();
    may_be_applied |= error.outcome == Outcome::maybe;
    if (may_be_applied) error.outcome = Outcome::maybe;
    const bool is_final = error.code == Errc::not_found || error.code == Errc::too_large ||
                          error.code == Errc::invalid_argument || error.code == Errc::protocol ||
                          error.code == Errc::truncated;
    if (is_final || call.host().now() >= deadline || !call.sleep(keys_retry_pause).get())
      return error;
  }
}

}  // namespace

KeyRecords::KeyRecords(calls::Call keys, std::string space, Require require, std::stop_token stop,
                       Confirm confirm)
    : keys_(std::move(keys)),
      space_(std::move(space)),
      require_(std::move(require)),
      stop_(std::move(stop)),
      confirm_(std::move(confirm)) {}

Result<std::optional<Record>> KeyRecords::get(const std::string& key) {
  if (auto allowed = require_(Right::view); !allowed) return allowed.error();
  const auto found = read(KeyRange::key(stored_key(key)));
  if (!found) return found.error();
  return found->keys.empty() ? std::optional<Record>() : record_of(found->keys.front());
}

Result<RecordList> KeyRecords::list(const std::string& prefix) {
  if (auto allowed = require_(Right::view); !allowed) return allowed.error();
  RecordList all;
  for (KeyRange range = KeyRange::prefix(stored_key(prefix));;) {
    const auto part = read(range, {.at = Revision(all.revision)});
    if (!part) return part.error();
    all.revision = part->revision.value();
    for (const KeyValue& stored : part->keys) all.records.push_back(record_of(stored));
    if (!part->has_more) return all;
    range = range.after(part->keys.back().key);
  }
}

// The transaction stores a receipt, by which a repetition after a failover finds its first result.
Result<std::uint64_t> KeyRecords::write(std::vector<RecordWrite> writes) {
  if (auto allowed = require_(Right::run); !allowed) return allowed.error();
  runtime::Host& host = keys_.host();
  const std::string receipt =
      fmt::format("{}-{:x}", receipts_at(host.wall_now()), host.random_seed());
  Transaction change{.when = {Compare::missing(receipt)},
                     .then = {PutKey{.key = receipt}},
                     .otherwise = {ReadKeys{.range = KeyRange::key(receipt)}}};
  std::vector<std::string> written;
  for (RecordWrite& one : writes) {
    written.push_back(one.key);
    const std::string key = stored_key(one.key);
    if (one.expected)
      change.when.push_back(Compare::to_modified(key, Compare::Is::equal, Revision(*one.expected)));
    if (!one.value) {
      change.then.emplace_back(DeleteKeys{.range = KeyRange::key(key)});
    } else if (one.value->size() <= record_size_max) {
      change.then.emplace_back(PutKey{.key = key, .value = Bytes(*std::move(one.value))});
    } else {
      return Error{Errc::too_large, fmt::format("{} needs {} bytes; at most {} can be stored",
                                                one.key, one.value->size(), record_size_max)};
    }
  }
  const auto answer = transact(change);
  if (!answer) return answer.error();
  std::optional<Revision> revision;
  if (answer->succeeded) {
    revision = answer->revision;
  } else if (const auto& receipts = std::get<RangeResult>(answer->results.front()).keys;
             !receipts.empty()) {
    revision = receipts.front().created;
  }
  if (!revision) written.clear();
  if (const auto confirmed = confirm_ ? confirm_(written) : Result<void>(); !confirmed)
    return Error{confirmed.error().code, confirmed.error().context, Outcome::maybe,
                 confirmed.error().reason};
  if (revision) return revision->value();
  return Error{Errc::conflict, "another request has changed the same object; try again"};
}

Result<RecordChanges> KeyRecords::changes(const std::string& prefix, std::uint64_t after,
                                          Duration timeout) {
  if (auto allowed = require_(Right::view); !allowed) return allowed.error();
  const registry::KeyWatchRequest watch{.space = space_,
                                        .range = KeyRange::prefix(stored_key(prefix)),
                                        .from = Revision(after).next(),
                                        .wants_previous = true};
  const auto response = ask_through_failover<wire::KeyEvents>(
      keys_.until(stop_), wire::WatchKeys{.what = registry::encode(watch), .wait = timeout});
  if (!response) return response.error();
  const auto news = registry::decode_key_news(response->batch.view());
  if (!news) return news.error();
  if (news->end && news->batch.events.empty()) return news->end->error;
  RecordChanges all{.revision = std::max(after, news->batch.upto.value())};
  for (const KeyEvent& event : news->batch.events) {
    Record now = record_of(event.now);
    RecordChange change{.key = std::move(now.key), .revision = now.revision};
    if (event.before) change.before = std::string(event.before->value.view());
    if (event.kind == KeyEvent::Kind::put) change.after = std::move(now.value);
    all.changes.push_back(std::move(change));
  }
  return all;
}

Result<void> KeyRecords::expire_receipts() {
  return remove_some(
      KeyRange::between(receipts_at({}), receipts_at(keys_.host().wall_now() - receipt_lifetime)));
}

Result<void> KeyRecords::remove_namespace() {
  if (auto emptied = remove_some(KeyRange::all()); !emptied) return emptied;
  const auto removed = send(registry::RemoveNamespace{space_});
  return removed ? Result<void>() : removed.error();
}

Result<registry::KeyAnswer> KeyRecords::send(const decltype(registry::KeyCommand::body)& body) {
  const bool is_transaction = std::holds_alternative<Transaction>(body);
  const registry::KeyCommand command{
      .request = {}, .stamp = {}, .space = is_transaction ? space_ : "", .body = body};
  const auto response =
      ask_through_failover<wire::KeysAnswer>(keys_, wire::AskKeys{registry::encode(command)});
  if (!response) return response.error();
  auto answer = registry::decode_answer(response->answer.view());
  if (!answer) return answer.error();
  return *std::move(answer);
}

Result<registry::KeyAnswer> KeyRecords::transact(const Transaction& transaction) {
  auto answer = send(transaction);
  if (answer || answer.error().code != Errc::not_found) return answer;
  answer = send(registry::SetNamespace{.name = space_, .quota = {.bytes = api_records_bytes_max}});
  return answer ? send(transaction) : answer;
}

Result<RangeResult> KeyRecords::read(KeyRange range, RangeOptions options) {
  auto answer = transact({.then = {ReadKeys{std::move(range), options}}});
  if (!answer) return answer.error();
  return std::get<RangeResult>(std::move(answer->results.front()));
}

Result<void> KeyRecords::remove_some(const KeyRange& range) {
  const auto found = read(range, {.limit = removals_max, .keys_only = true});
  if (!found) return found.error();
  if (found->keys.empty()) return {};
  const auto removed =
      transact({.then = {DeleteKeys{
                    .range = KeyRange::between(range.begin, found->keys.back().key + '\0')}}});
  return removed ? Result<void>() : removed.error();
}

Result<std::vector<NamespaceInfo>> list_namespaces(const calls::Call& keys) {
  const auto response =
      keys.ask<wire::KeysAnswer>(wire::AskKeys{registry::encode(registry::KeyListRequest())}).get();
  if (!response) return response.error();
  auto listing = registry::decode_key_listing(response->answer.view());
  if (!listing) return listing.error();
  return std::move(listing->namespaces);
}

}  // namespace cluster::hosting
