// An index over the decoded documents of one kind (api/model/document_kind.hpp).
#pragma once

#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "master/state/table_index.hpp"

namespace cluster {

// `TermsOf(record)` returns `IndexTerms`. Unreadable documents have none.
template <const auto& Kind, auto TermsOf>
class DocumentIndex {
 public:
  constexpr explicit DocumentIndex(std::string_view name)
      : index_{.name = name, .terms_of = terms_of_row, .prefix = Kind.prefix} {}

  // Returns the documents with this term, ordered by key.
  template <class Source>
  auto lookup(const Source& source, std::string_view term = {}) const {
    std::vector<decltype(Kind.read(nullptr))> found;
    for (const DocumentRecord* row : document_table(source).lookup(index_, term))
      found.push_back(Kind.read(row));
    return found;
  }

  // Returns an ordered map from each term to the names of its documents.
  template <class Source>
  const auto& terms(const Source& source) const {
    return document_table(source).terms(index_);
  }

 private:
  static IndexTerms terms_of_row(const DocumentRecord& row) {
    const auto document = Kind.read(Kind.has_name(row.name) ? &row : nullptr);
    return document ? TermsOf(*document) : IndexTerms();
  }

  TableIndex<DocumentRecord> index_;
};

}  // namespace cluster
