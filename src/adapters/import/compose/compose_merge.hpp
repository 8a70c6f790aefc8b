// Docker Compose's rules for merging files, and the canonical form of the fields that they need.
#pragma once

#include <string>
#include <string_view>

#include "adapters/import/document.hpp"

namespace cluster::importing::compose {

// Returns `path` as seen from the parent of `directory`, without "." and needless "..". Paths that
// begin with '/' or '~' do not depend on `directory`.
std::string joined_path(const std::string& directory, const std::string& path);
bool is_remote_context(std::string_view);  // True for the URL of a repository or an image.

// Returns a scalar as Docker Compose prints it. Other values give "".
std::string scalar_text(const Json&);

// Expands the short forms of a file, and prefixes its relative paths with `directory`. Values of a
// wrong type stay as they are.
void canonicalize(Json& file, const std::string& directory);

// Merges canonical files or services. `own` is at `place` of `document`, whose tags !reset and
// !override apply.
Json merged(Json base, const Json& own, const Document& document, const std::string& place);

}  // namespace cluster::importing::compose
