#include "node/gateway/web/site.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <string>
#include <utility>

#include "base/bytes/sha256.hpp"

namespace cluster::gateway {
namespace {

constexpr std::string_view folder = "/ui/";
constexpr std::string_view first_page = "index.html";
// Scripts and styles come only from here, and no other page can show this one in a frame. So text
// of a user that is shown by mistake as HTML runs nothing. The addresses that it may use follow.
constexpr const char* policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
    "manifest-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'; connect-src 'self'";

struct Page {
  std::string_view content;
  std::string tag;
};

const std::map<std::string_view, Page>& pages() {
  static const std::map<std::string_view, Page> all = [] {
    std::map<std::string_view, Page> made;
    for (const SiteFile& file : site_files()) {
      made[file.path] = {file.content, '"' + sha256_hex(file.content).substr(0, 20) + '"'};
    }
    return made;
  }();
  return all;
}

const char* type_of(std::string_view path) {
  constexpr std::array<std::pair<std::string_view, const char*>, 7> types = {
      {{".html", "text/html; charset=utf-8"},
       {".js", "text/javascript; charset=utf-8"},
       {".css", "text/css; charset=utf-8"},
       {".svg", "image/svg+xml"},
       {".png", "image/png"},
       {".json", "application/json"},
       {".webmanifest", "application/manifest+json"}}};
  for (const auto& [ending, type] : types) {
    if (path.ends_with(ending)) return type;
  }
  return "application/octet-stream";
}

HttpResponse moved_to(std::string_view path) {
  return {.status = 302, .headers = {{"Location", std::string(path)}}};
}

}  // namespace

std::vector<std::string> origins_of(const std::vector<Endpoint>& endpoints, bool is_secure) {
  std::vector<std::string> origins;
  for (const Endpoint& endpoint : endpoints) {
    const std::string authority = to_string(endpoint);
    const bool is_plain = std::ranges::all_of(authority, [](unsigned char c) {
      return std::isalnum(c) != 0 || c == '.' || c == '-' || c == ':' || c == '[' || c == ']';
    });
    if (is_plain) origins.push_back((is_secure ? "https://" : "http://") + authority);
  }
  return origins;
}

std::optional<HttpResponse> site_response(const HttpRequest& request,
                                          const std::vector<std::string>& masters) {
  const std::string_view path = request.path;
  const bool is_browser = request.header("accept").find("text/html") != std::string_view::npos;
  if ((path == "/" && is_browser) || path == "/ui") return moved_to(folder);
  if (!path.starts_with(folder)) return std::nullopt;
  if (request.method != "GET" && request.method != "HEAD") {
    return HttpResponse{.status = 405, .headers = {{"Allow", "GET, HEAD"}}};
  }
  auto page = pages().find(path.substr(folder.size()));
  if (page == pages().end()) page = pages().find(first_page);
  if (page == pages().end()) {
    return HttpResponse{.status = 404,
                        .content_type = "text/plain",
                        .body = "This build does not contain the web UI.\n"};
  }
  std::string its_policy = policy;
  for (const std::string& origin : masters) its_policy += " " + origin;
  HttpResponse response{.content_type = type_of(page->first),
                        .headers = {{"ETag", page->second.tag},
                                    {"Cache-Control", "no-cache"},
                                    {"Content-Security-Policy", std::move(its_policy)},
                                    {"X-Content-Type-Options", "nosniff"},
                                    {"Referrer-Policy", "same-origin"}}};
  if (request.header("if-none-match") == page->second.tag) {
    response.status = 304;
  } else {
    response.body = page->second.content;
  }
  return response;
}

}  // namespace cluster::gateway
