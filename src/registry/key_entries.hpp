// Marks the entries of users' keys on a log that also holds the masters' entries. The mark cannot
// be the beginning of a Cap'n Proto message, so the two kinds are never confused. A program that
// does not know keys skips these entries; its state then has another digest than the others'.
#pragma once

#include <optional>
#include <string>

#include "cluster/log.hpp"
#include "registry/key_log.hpp"
#include "replog/recovery/revision_floor.hpp"

namespace cluster::registry {

using replog::key_mark;

inline Bytes mark_key_entry(const Bytes& command) {
  std::string marked;
  marked.reserve(key_mark.size() + command.size());
  marked += key_mark;
  marked += command.view();
  return Bytes(std::move(marked));
}

// Returns the command's bytes, or nothing for an entry of another kind.
inline std::optional<Bytes> marked_key_entry(const Bytes& entry) {
  if (!entry.view().starts_with(key_mark)) return std::nullopt;
  return entry.slice(key_mark.size(), entry.size() - key_mark.size());
}

// Adapts a shared log for a registry of keys.
class MarkedLog final : public KeyLog {
 public:
  explicit MarkedLog(Log& log) : log_(log) {}
  Op<Position> append(Bytes entry, const CallOptions& options) override {
    return log_.append(mark_key_entry(entry), options);
  }
  Op<Position> read_barrier(const CallOptions& options) override {
    return log_.read_barrier(options);
  }

 private:
  Log& log_;
};

}  // namespace cluster::registry
