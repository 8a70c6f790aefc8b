// Changes a document of the masters' state, again if somebody else has changed it meanwhile.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "api/model/access.hpp"
#include "cluster/result.hpp"
#include "node/gateway/gateway.hpp"

namespace cluster::marathon {

struct DocumentChange {
  std::string document{};  // Its name.
  std::string what{};      // For the audit trail.
  Caller caller{};
  // Returns the new text from the present one, which is empty if there is no document.
  std::function<Result<std::string>(std::string_view text)> edit{};
};

// Calls `done` once on the node thread, perhaps inside this call. Only the leading master can do
// it.
void change_document(const gateway::MasterParts&, DocumentChange,
                     std::function<void(const Result<void>&)> done);

}  // namespace cluster::marathon
