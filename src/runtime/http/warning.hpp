// The header Warning, which tells a client about a part of its request that has no effect.
#pragma once

#include <memory>
#include <string>

#include "runtime/http/http.hpp"

namespace cluster::http {

// The text may come from the client: characters that do not fit into a header are replaced.
void add_warning(std::string text, HttpResponse&);

// Returns a reply that adds the warning to its response, or the same reply if the text is empty.
std::shared_ptr<HttpReply> with_warning(std::shared_ptr<HttpReply>, std::string text);

}  // namespace cluster::http
