// Serves the pages of the web UI. They are the files of `web/`, which the build compiles into this
// library.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/types.hpp"
#include "node/gateway/http.hpp"

namespace cluster::gateway {

struct SiteFile {
  std::string_view path;  // Relative to `web/`.
  std::string_view content;
};
const std::vector<SiteFile>& site_files();  // cmake/embed_files.cmake writes this function.

// Returns "https://HOST:PORT" for each address that can be a part of a header.
std::vector<std::string> origins_of(const std::vector<Endpoint>&, bool is_secure);

// Returns the response to requests for "/ui/...". Every path there that is no file shows the first
// page, which reads the path. Browsers that ask for "/" are sent there. None: it is another path.
// `masters` are the origins of the other masters: a page looks there if its own master has gone.
std::optional<HttpResponse> site_response(const HttpRequest&,
                                          const std::vector<std::string>& masters = {});

}  // namespace cluster::gateway
