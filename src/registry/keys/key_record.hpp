// One version of a key, or its deletion. Immutable; header, key and value are in one allocation.
#pragma once

#include <cstdint>

#include "base/bytes/row_hash.hpp"
#include "base/ref.hpp"
#include "cluster/keys.hpp"
#include "cluster/types.hpp"

namespace cluster::registry {

// Identifies a namespace. Numbers are never reused, but names may be.
using SpaceId = Id<struct SpaceTag>;

struct RecordFields {
  SpaceId space;
  Revision created;
  Revision modified;
  std::uint64_t version = 0;  // 0: the key was deleted.
  LeaseId lease;
  std::uint64_t change = 0;  // Number of the change that created the record.
};

class KeyRecord : public Counted {
 public:
  static Ref<const KeyRecord> make(const RecordFields& fields, ByteView key, ByteView value);
  static void destroy(const KeyRecord*);

  const RecordFields& fields() const { return fields_; }
  bool is_deletion() const { return fields_.version == 0; }
  ByteView key() const { return {text(), key_size_}; }
  ByteView value() const { return {text() + key_size_, value_size_}; }
  std::size_t size() const { return key_size_ + std::size_t{value_size_}; }
  const Digest& row() const { return row_; }

  KeyValue to_key_value(bool with_value = true) const;

  // Prefetches everything except the value, which will be read soon.
  void fetch_ahead() const {
    __builtin_prefetch(this);
    __builtin_prefetch(reinterpret_cast<const char*>(this) + 64);
  }

 private:
  KeyRecord(const RecordFields& fields, ByteView key, ByteView value);
  const char* text() const { return reinterpret_cast<const char*>(this + 1); }

  std::uint32_t key_size_;
  std::uint32_t value_size_;
  RecordFields fields_;
  Digest row_;
};

using RecordRef = Ref<const KeyRecord>;

}  // namespace cluster::registry
