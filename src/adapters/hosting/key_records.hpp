// Implements `Records` in one namespace of the cluster's keys (docs/PROTOCOL.md).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "adapters/hosting/records.hpp"
#include "api/model/access.hpp"
#include "client/call.hpp"
#include "registry/keys/keys_command.hpp"

namespace cluster::hosting {

class KeyRecords final : public Records {
 public:
  using Require = std::function<Result<void>(Right)>;
  using Confirm = std::function<Result<void>(const std::vector<std::string>& keys)>;

  // `keys` has all permissions, so each method calls `require` first. `stop` ends only `changes`:
  // a handler may still record what it has done after its client has left.
  // A committed write is acknowledged only if `confirm` succeeds afterwards. That gets the keys of
  // the writes that took effect.
  KeyRecords(calls::Call keys, std::string space, Require require, std::stop_token stop,
             Confirm confirm = {});

  Result<std::optional<Record>> get(const std::string& key) override;
  Result<RecordList> list(const std::string& prefix) override;
  Result<std::uint64_t> write(std::vector<RecordWrite>) override;
  Result<RecordChanges> changes(const std::string& prefix, std::uint64_t after,
                                Duration timeout) override;

  // These do a bounded part of their work, so the leader calls them repeatedly.
  Result<void> expire_receipts();
  Result<void> remove_namespace();

 private:
  Result<registry::KeyAnswer> send(const decltype(registry::KeyCommand::body)&);
  Result<registry::KeyAnswer> transact(const Transaction&);  // Creates a missing namespace.
  Result<RangeResult> read(KeyRange, RangeOptions = {});
  Result<void> remove_some(const KeyRange&);

  const calls::Call keys_;
  const std::string space_;
  const Require require_;
  const std::stop_token stop_;
  const Confirm confirm_;
};

Result<std::vector<NamespaceInfo>> list_namespaces(const calls::Call& keys);

}  // namespace cluster::hosting
