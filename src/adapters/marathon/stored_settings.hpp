// This API keeps two kinds of documents in the masters' state beside services: the groups, which
// may have no apps, and the URLs to which events are posted. Each is a JSON text. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/marathon/reading.hpp"
#include "adapters/marathon/team_scope.hpp"
#include "api/model/access.hpp"
#include "api/model/document_kind.hpp"
#include "cluster/result.hpp"

namespace cluster::marathon {

inline constexpr const char* groups_document = "marathon/groups";
inline constexpr const char* callbacks_document = "marathon/callbacks";

// Groups that clients have made, with their dependencies. A text of another form has none.
GroupDependencies read_groups(std::string_view text);

// Returns the object of the right to see or change a group: any app that could be in it.
AccessObject object_of_group(const TeamScope&, const std::string& group);
// Each project has a document for its groups, and so has each role in the default project.
std::string groups_document_of(const TeamScope&);

// A change of these groups.
struct GroupEdit {
  std::vector<std::string> removed{};  // With all groups below them.
  GroupDependencies made{};            // Made afterwards, or changed.
  bool empty() const { return removed.empty() && made.empty(); }
};
// Returns the changed text. Fails if there would be too many groups.
Result<std::string> edit_groups(std::string_view text, const GroupEdit&);

// A URL to which events are posted, and who wants that. Only what this principal may view is sent.
struct Callback {
  std::string url{};
  std::string principal{};  // Empty: somebody who has not logged in.
  std::vector<std::string> groups{};
  std::string token{};       // The id of the access token that has subscribed, if any.
  std::string project{};     // It gets the events of this `TeamScope::project`.
  std::string project_id{};  // A later project of that name does not inherit the URL.
  friend bool operator==(const Callback&, const Callback&) = default;
};
std::vector<Callback> read_callbacks(std::string_view text);
std::string callbacks_text(const std::vector<Callback>&);

// Returns the changed text. Adding fails if the URL is not valid, or if there are too many.
Result<std::string> add_callback(std::string_view text, const Callback&);
Result<std::string> remove_callback(std::string_view text, const std::string& url);

}  // namespace cluster::marathon

// These two are written as texts, by the functions above.
namespace cluster::documents {
inline constexpr DocumentKind<marathon::GroupDependencies> marathon_groups{
    .prefix = marathon::groups_document, .decode = decode_leniently<marathon::read_groups>};
inline constexpr DocumentKind<std::vector<marathon::Callback>> marathon_callbacks{
    .prefix = marathon::callbacks_document, .decode = decode_leniently<marathon::read_callbacks>};
}  // namespace cluster::documents
