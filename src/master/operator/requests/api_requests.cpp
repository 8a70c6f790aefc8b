// The request that enables and disables optional APIs.
#include <string>

#include "api/model/api_setting.hpp"
#include "api/wire/member_messages.hpp"
#include "cluster/text.hpp"
#include "master/operator/requests/request_kinds.hpp"

namespace cluster::operators {
namespace {

std::string api_change_text(const wire::SetApiRequest& set) {
  if (set.port == 0) return "disable the API " + set.name;
  return "enable the API " + set.name + " at port " + std::to_string(set.port);
}

std::string problem_of_api(const wire::SetApiRequest& set) {
  if (const auto known = find_known_api(set.name); !known) return known.error().context;
  if (set.port > 65535) return "the port must be between 1 and 65535";
  const std::string& path = set.packages;
  if (path.empty()) return {};
  if (set.name != "dcos") return "only the API dcos has packages";
  if (path.starts_with('/') && path.size() < 4096 && is_utf8(path) && for_terminal(path) == path)
    return {};
  return "packages must be the absolute path of a directory on the masters";
}

RequestNeeds needs_for(const Context&, const wire::SetApiRequest& set) {
  return needs(api_change_text(set), Right::members);
}

void set_api(const Call& call, const wire::SetApiRequest& set) {
  if (!call.is_valid(problem_of_api(set)) || !call.has_room()) return;
  const std::string document = document_of_api(set.name);
  if (set.port == 0 && call.state.documents().get(document) == nullptr)
    return call.reply(wire::Done{});
  const auto make = [set](const DocumentRecord* known) -> Result<ChangedDocument> {
    if (set.port == 0) return ChangedDocument();
    auto setting = documents::apis.read(known).copy();
    if (!setting) return setting.error();
    setting->port = set.port;
    if (set.sets_packages) setting->packages = set.packages;
    return ChangedDocument{.value = Bytes(to_json(*setting))};
  };
  call.change_document(document, api_change_text(set), make);
}

}  // namespace

RequestKind handle_with(Handler<wire::SetApiRequest> handler) {
  return handler.needs<needs_for>().performs<set_api>();
}

}  // namespace cluster::operators
