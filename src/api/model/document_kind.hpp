// Typed access to the documents of the cluster's state. Each kind is declared once, beside its
// record, in the namespace `documents`. master/state/document_index.hpp adds indexes.
//
// A document is decoded on first use, once per revision. The state, its views and its copies share
// the result. A `source` is a `ClusterState`, its tables, a `ClusterView`, or the documents of one.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/commands.hpp"
#include "api/model/memo.hpp"
#include "api/model/records.hpp"
#include "cluster/result.hpp"

namespace cluster {

template <class Record>
struct DocumentKind;

// One revision of a document, or its absence. Copies are cheap, and outlive changes of the state.
// A reference to the record is valid while a copy exists or the state has this revision.
template <class Record>
class TypedDocument {
 public:
  // True if the document exists and could be decoded. Only then may it be dereferenced.
  explicit operator bool() const { return exists() && decoded_->record.has_value(); }
  const Record& operator*() const { return *decoded_->record; }
  const Record* operator->() const { return &**this; }
  const Record* get() const { return *this ? &**this : nullptr; }
  const Record& or_empty() const {
    static const Record empty{};
    return *this ? **this : empty;
  }

  // Returns a copy to change: an empty record if there is no document, or the decoder's error.
  Result<Record> copy() const { return exists() ? result() : Result<Record>(Record()); }

  bool exists() const { return decoded_ != nullptr; }
  std::uint64_t revision() const { return revision_; }  // 0: it does not exist.
  // True if it exists, but is unreadable or has fields of a newer version. It must stay as it is.
  bool is_foreign() const {
    if constexpr (requires(Record record) { record.newer; }) {
      if (*this) return !(*this)->newer.empty();
    }
    return exists() && !*this;
  }
  // Returns null unless this version understands the whole document.
  const Record* understood() const { return is_foreign() ? nullptr : get(); }

  // These require that the document exists.
  const std::string& key() const { return decoded_->key; }  // The name without the prefix.
  const Result<Record>& result() const { return decoded_->record; }

 private:
  friend struct DocumentKind<Record>;
  struct Decoded {
    std::string key;
    Bytes value;  // Its address identifies the revision, and cannot be reused while this lives.
    Result<Record> record;
  };

  std::shared_ptr<const Decoded> decoded_;
  std::uint64_t revision_ = 0;
};

template <class Source>
const auto& document_table(const Source& source) {
  if constexpr (requires { source.documents(); }) {
    return source.documents();
  } else if constexpr (requires { source.documents; }) {
    return source.documents;
  } else {
    return source;
  }
}

// Returns the rows whose names begin with `prefix`, in order. Markers and blobs need no kind.
template <class Source>
std::vector<const DocumentRecord*> documents_under(const Source& source, std::string_view prefix) {
  const auto& table = document_table(source);
  std::vector<const DocumentRecord*> found;
  for (auto at = table.lower_bound(std::string(prefix));
       at != table.end() && at->first.starts_with(prefix); ++at)
    found.push_back(&at->second);
  return found;
}

// Makes a decoder of a function that accepts any text.
template <auto Read>
Result<decltype(Read(std::string_view()))> decode_leniently(std::string_view text) {
  return Read(text);
}

// Declare a kind as `inline constexpr`, because its address identifies it.
template <class Record>
struct DocumentKind {
  using Document = TypedDocument<Record>;

  // "service/". Without a final slash, it is the name of the only document, whose key is empty.
  std::string_view prefix;
  Result<Record> (*decode)(std::string_view) = nullptr;
  std::string (*encode)(const Record&) = nullptr;

  std::string name_of(std::string_view key = {}) const { return std::string(prefix).append(key); }
  bool has_name(std::string_view name) const {
    return prefix.ends_with('/') ? name.starts_with(prefix) : name == prefix;
  }
  // Returns none for the name of a document of another kind.
  std::optional<std::string> key_of(std::string_view name) const {
    if (!has_name(name)) return std::nullopt;
    return std::string(name.substr(prefix.size()));
  }

  // The row may be null, and need not be part of a state.
  Document read(const DocumentRecord* row) const {
    using Decoded = typename Document::Decoded;
    Document document;
    if (row == nullptr) return document;
    const std::string_view key =
        std::string_view(row->name).substr(has_name(row->name) ? prefix.size() : 0);
    const auto is_current = [&](const Decoded& known) {
      return known.value.data() == row->value.data() && known.value.size() == row->value.size() &&
             known.key == key;
    };
    document.revision_ = row->revision;
    document.decoded_ = row->decoded.get<Decoded>(this, is_current, [&] {
      ++StateReadCounts::of_this_thread().decodes;
      return Decoded{std::string(key), row->value, decode(row->value.view())};
    });
    return document;
  }

  template <class Source>
  Document find(const Source& source, std::string_view key = {}) const {
    return read(document_table(source).get(name_of(key)));
  }

  // Returns the rows whose keys begin with `start`, in order, without decoding them.
  template <class Source>
  std::vector<const DocumentRecord*> rows(const Source& source, std::string_view start = {}) const {
    auto found = documents_under(source, name_of(start));
    std::erase_if(found, [this](const DocumentRecord* row) { return !has_name(row->name); });
    return found;
  }

  template <class Source>
  std::vector<std::string> keys(const Source& source) const {
    std::vector<std::string> found;
    for (const DocumentRecord* row : rows(source)) found.push_back(row->name.substr(prefix.size()));
    return found;
  }

  // Returns the documents among `rows` that can be decoded, also those of newer versions.
  template <class Source>
  std::vector<Document> all(const Source& source, std::string_view start = {}) const {
    std::vector<Document> found;
    for (const DocumentRecord* row : rows(source, start)) {
      if (Document document = read(row)) found.push_back(std::move(document));
    }
    return found;
  }

  // Returns a command that is refused unless the document still has the revision `replaces`.
  SetDocument write(std::string_view key, const Record& record, std::uint64_t replaces,
                    WallTime at = {}) const {
    return {.name = name_of(key),
            .value = Bytes(encode(record)),
            .replaces = replaces,
            .jobs = {},
            .at = at};
  }

  // Applies `change` to a copy of the stored record, or to an empty one, and returns the
  // conditional write. Returns none if nothing changes or the document is foreign.
  template <class Source, class Change>
  std::optional<SetDocument> update(const Source& source, std::string_view key, Change change,
                                    WallTime at = {}) const {
    const Document known = find(source, key);
    if (known.is_foreign()) return std::nullopt;
    Record next = known.or_empty();
    change(next);
    if (next == known.or_empty()) return std::nullopt;
    return write(key, next, known.revision(), at);
  }
};

}  // namespace cluster
