#include "key_session.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace cluster::app {

void add_keys(CliCommand command, KeyOptions& options, bool has_json) {
  command.option("--namespace", options.space,
                 "The namespace of the keys; default: \"\", which always exists");
  if (has_json) command.json(options.json);
  add_client(command, options.client);
}
namespace {

// Added to the time during which a command may be repeated, so that the session lasts longer than
// that.
constexpr Duration session_slack = std::chrono::seconds(60);
constexpr std::size_t page_bytes = 4u << 20;

}  // namespace

Result<std::unique_ptr<KeySession>> KeySession::open(const KeyOptions& options,
                                                     std::uint32_t clock_drift_permille_max) {
  auto client = CliClient::open(options.client);
  if (!client) return std::move(client).error();
  const FoundCluster& found = (*client)->found();
  if (found.token.empty() && !found.token_file.empty())
    return Error{Errc::permission, "a task's identity cannot use keys, which belong to no project"};
  auto keys = Registry::connect((*client)->runtime(),
                                {.members = found.gate ? std::vector{*found.gate} : found.masters,
                                 .request_timeout = options.client.timeout,
                                 .session_ttl = options.client.timeout + session_slack,
                                 .clock_drift_permille_max = clock_drift_permille_max,
                                 .token = found.token});
  if (!keys) return std::move(keys).error();
  return std::unique_ptr<KeySession>(new KeySession(*std::move(client), *std::move(keys), options));
}

KeySession::KeySession(std::unique_ptr<CliClient> client, Registry keys, const KeyOptions& options)
    : client_(std::move(client)),
      keys_(std::move(keys)),
      call_{.space = options.space},
      timeout_(options.client.timeout) {}

Result<RangeResult> KeySession::range(KeyRange range, RangeOptions options) {
  const std::size_t limit = options.limit;
  options.bytes_max = page_bytes;
  std::optional<RangeResult> all;
  for (;;) {
    if (all && limit != 0) options.limit = limit - all->keys.size();
    auto page = wait(keys_->range(range, options, call_));
    if (!page) return page;
    if (!all) {
      all = *std::move(page);
    } else {
      all->has_more = page->has_more;
      all->keys.insert(all->keys.end(), std::make_move_iterator(page->keys.begin()),
                       std::make_move_iterator(page->keys.end()));
    }
    const bool is_enough = limit != 0 && all->keys.size() >= limit;
    if (!all->has_more || is_enough || all->keys.empty()) return *std::move(all);
    range = range.after(all->keys.back().key);
    options.at = all->revision;
  }
}

Result<TransactionResult> KeySession::change(Transaction transaction) {
  return wait(keys_->transact(std::move(transaction), call_));
}

}  // namespace cluster::app
