#include "runtime/net/web_request.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <optional>

#include "base/check.hpp"
#include "base/text/parse.hpp"
#include "runtime/net/curl.hpp"
#include "runtime/net/tls/openssl.hpp"

namespace cluster::net {
namespace {

constexpr std::size_t headers_size_max = 256u << 10;
constexpr int wait_max_ms = 1000;

long to_milliseconds(Duration duration) {
  return static_cast<long>(std::chrono::ceil<std::chrono::milliseconds>(duration).count());
}

bool has_line_end(std::string_view text) {
  return text.find_first_of("\r\n") != std::string_view::npos;
}

}  // namespace

std::string_view WebAnswer::header(std::string_view name) const {
  const auto found = std::ranges::find(headers, name, &std::pair<std::string, std::string>::first);
  return found == headers.end() ? std::string_view() : found->second;
}

bool WebAnswer::is_refusal() const {
  return status >= 400 && status < 500 && status != 408 && status != 429;
}

// libcurl keeps pointers into a transfer, which does not move.
struct WebTransfers::Transfer {
  WebRequest request;
  Done done;
  WebAnswer answer{};
  std::size_t headers_size = 0;
  std::optional<Error> failure{};  // Why a function below has ended the transfer.
  bool was_blocked = false;        // The last address that libcurl has tried is blocked.
  curl_slist* headers = nullptr;
  char details[CURL_ERROR_SIZE] = {};

  static curl_socket_t open_socket(void* transfer, curlsocktype, curl_sockaddr* address) {
    Transfer& self = *static_cast<Transfer*>(transfer);
    self.was_blocked = self.request.is_blocked && self.request.is_blocked(address->addr);
    if (self.was_blocked) return CURL_SOCKET_BAD;
    // Children of this process must not keep connections open.
    return ::socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
  }

  // Called by libcurl. Fewer bytes than it offers end the transfer.
  static std::size_t take_header(char* data, std::size_t size, std::size_t count, void* transfer) {
    return static_cast<Transfer*>(transfer)->on_header({data, size * count}) ? size * count : 0;
  }
  static std::size_t take_body(char* data, std::size_t size, std::size_t count, void* transfer) {
    return static_cast<Transfer*>(transfer)->on_body({data, size * count}) ? size * count : 0;
  }

  bool on_header(std::string_view line) {
    headers_size += line.size();
    if (headers_size > headers_size_max) {
      failure = {Errc::too_large, "the response has too many headers"};
      return false;
    }
    if (line.starts_with("HTTP/")) {  // There may have been a redirect, or the answer of a proxy.
      answer = {};
      line.remove_prefix(std::min(line.find(' ') + 1, line.size()));
      answer.status = take_number<int>(line).value_or(0);
      return true;
    }
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) return true;
    std::string name(line.substr(0, colon));
    for (char& c : name) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    const std::size_t begin = std::min(line.find_first_not_of(" \t", colon + 1), line.size());
    const std::size_t end = line.find_last_not_of(" \t\r\n") + 1;
    answer.headers.emplace_back(std::move(name), line.substr(begin, std::max(begin, end) - begin));
    return true;
  }

  bool on_body(std::string_view part) {
    if (request.take) {
      auto taken = request.take(part, answer);
      if (!taken) failure = std::move(taken).error();
    } else if (answer.body.size() + part.size() > request.body_size_max) {
      failure = {Errc::too_large,
                 "the response has over " + std::to_string(request.body_size_max >> 20) + " MiB"};
    } else {
      answer.body.append(part);
    }
    return !failure;
  }

  // Returns false if a setting that protects somebody is not possible.
  bool set_up(const Curl& curl, CURL* handle) {
    const auto set = [&](CURLoption option, auto value) {
      return curl.set(handle, option, value) == CURLE_OK;
    };
    const auto set_text = [&](CURLoption option, const std::string& value) {
      return value.empty() || set(option, value.c_str());
    };
    // libcurl refuses a space, which browsers encode. It copies the URL.
    std::string url;
    for (const char c : request.url) url += c == ' ' ? std::string("%20") : std::string(1, c);
    set(CURLOPT_URL, url.c_str());
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_QUICK_EXIT, 1L);  // The end does not wait for a silent name server.
    set(CURLOPT_USERAGENT, "libcluster");
    set(CURLOPT_OPENSOCKETFUNCTION, open_socket);
    set(CURLOPT_OPENSOCKETDATA, this);
    // The connection of an earlier request may lead to any address.
    if (request.is_blocked) set(CURLOPT_FRESH_CONNECT, 1L);
    set(CURLOPT_ERRORBUFFER, details);
    set(CURLOPT_HEADERFUNCTION, take_header);
    set(CURLOPT_HEADERDATA, this);
    set(CURLOPT_WRITEFUNCTION, take_body);
    set(CURLOPT_WRITEDATA, this);

    set(CURLOPT_TIMEOUT_MS, to_milliseconds(request.time_max));
    set(CURLOPT_CONNECTTIMEOUT_MS, to_milliseconds(request.connect_time_max));
    if (request.silence_max > Duration::zero()) {
      set(CURLOPT_LOW_SPEED_LIMIT, 1L);
      set(CURLOPT_LOW_SPEED_TIME, to_milliseconds(request.silence_max) / 1000);
    }
    set(CURLOPT_FOLLOWLOCATION, request.redirects_max > 0 ? 1L : 0L);
    set(CURLOPT_MAXREDIRS, static_cast<long>(request.redirects_max));
    if (!request.uses_proxies) set(CURLOPT_PROXY, "");
    if (!request.checks_certificate) {
      set(CURLOPT_SSL_VERIFYPEER, 0L);
      set(CURLOPT_SSL_VERIFYHOST, 0L);
    }

    if (request.wants_only_head) set(CURLOPT_NOBODY, 1L);
    if (!request.body.empty()) {
      set(CURLOPT_POSTFIELDSIZE, static_cast<long>(request.body.size()));
      set(CURLOPT_POSTFIELDS, request.body.c_str());
    }
    for (const std::string& line : request.headers) {
      headers = curl.add_header(headers, line.c_str());
    }
    set(CURLOPT_HTTPHEADER, headers);
    if (!request.user.empty()) {
      set(CURLOPT_HTTPAUTH, CURLAUTH_BASIC);
      set(CURLOPT_USERNAME, request.user.c_str());
      set(CURLOPT_PASSWORD, request.password.c_str());
    }
    if (!request.bearer.empty()) {
      set(CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
      set(CURLOPT_XOAUTH2_BEARER, request.bearer.c_str());
    }
    return set(CURLOPT_PROTOCOLS_STR, "http,https") &&
           set(CURLOPT_REDIR_PROTOCOLS_STR, "http,https") &&
           set_text(CURLOPT_UNIX_SOCKET_PATH, request.unix_socket) &&
           (!request.is_http2 ||
            set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE})) &&
           set_text(CURLOPT_CAINFO, request.authorities_file) &&
           set_text(CURLOPT_CAPATH, request.authorities_directory);
  }
};

Result<std::unique_ptr<WebTransfers>> WebTransfers::open(long connections_max) {
  const OpensslUse use;  // libcurl calls OpenSSL.
  if (!use) return Error{Errc::closed, "the process is exiting"};
  const auto curl = Curl::load();
  if (!curl) return curl.error();
  CURLM* many = (*curl)->open_many();
  if (many == nullptr) return Error{Errc::overloaded, "libcurl cannot start"};
  (*curl)->set_many(many, CURLMOPT_MAX_TOTAL_CONNECTIONS, connections_max);
  return std::unique_ptr<WebTransfers>(new WebTransfers(**curl, many));
}

WebTransfers::WebTransfers(const Curl& library, void* many) : curl_(library), many_(many) {}

WebTransfers::~WebTransfers() {
  const OpensslUse use;
  if (!use) return;  // OpenSSL is gone, so nothing can be closed.
  for (const auto& [handle, transfer] : open_) {
    curl_.remove(many_, handle);
    close(handle, *transfer);
  }
  curl_.close_many(many_);
}

void WebTransfers::begin(WebRequest request, Done done) {
  const OpensslUse use;
  if (!use) return done(Error{Errc::closed, "the process is exiting"});
  if (std::ranges::any_of(request.headers, has_line_end) || has_line_end(request.bearer)) {
    return done(Error{Errc::invalid_argument, "a header must not have several lines"});
  }
  CURL* handle = curl_.open();
  CLUSTER_CHECK(handle != nullptr, "there is memory for a request");
  std::unique_ptr<Transfer> transfer(new Transfer{std::move(request), std::move(done)});
  if (!transfer->set_up(curl_, handle)) {
    close(handle, *transfer);
    return transfer->done(Error{Errc::unsupported, "this version of libcurl is too old"});
  }
  curl_.add(many_, handle);
  open_[handle] = std::move(transfer);
}

void WebTransfers::close(void* handle, const Transfer& transfer) const {
  curl_.close(handle);
  curl_.free_headers(transfer.headers);
}

bool WebTransfers::run() {
  std::optional<OpensslUse> use(std::in_place);
  if (!*use) return false;
  int count = 0;
  curl_.perform_many(many_, &count);
  bool has_ended = false;
  while (const CURLMsg* message = curl_.next_end(many_, &count)) {
    CURL* handle = message->easy_handle;
    const CURLcode outcome = message->data.result;  // The message is gone with the handle.
    const auto transfer = std::move(open_.extract(handle).mapped());
    curl_.remove(many_, handle);
    close(handle, *transfer);
    transfer->done(result_of(*transfer, outcome));
    has_ended = true;
  }
  if (has_ended) return true;
  use.reset();  // exit() must not wait for the network.
  curl_.wait(many_, nullptr, 0, wait_max_ms, nullptr);
  return true;
}

void WebTransfers::wake() { curl_.wake(many_); }

Result<WebAnswer> WebTransfers::result_of(Transfer& transfer, int outcome) const {
  if (transfer.failure) return *std::move(transfer.failure);
  if (outcome == CURLE_OK) return std::move(transfer.answer);
  if (transfer.was_blocked) return Error{Errc::permission, "the server's address is blocked"};
  const bool has_details = transfer.request.has_detailed_errors && transfer.details[0] != '\0';
  return Error{transfer.answer.is_refusal() ? Errc::not_found : Errc::unreachable,
               has_details ? transfer.details : curl_.describe(static_cast<CURLcode>(outcome))};
}

Result<WebAnswer> send(WebRequest request, const std::stop_token& cancel) {
  auto transfers = WebTransfers::open(0);
  if (!transfers) return std::move(transfers).error();
  std::optional<Result<WebAnswer>> answer;
  (*transfers)->begin(std::move(request), [&](Result<WebAnswer> got) { answer = std::move(got); });
  const std::stop_callback wake(cancel, [&] { (*transfers)->wake(); });
  while (!answer) {
    if (cancel.stop_requested()) return Error{Errc::cancelled, "the request was cancelled"};
    if (!(*transfers)->run()) return Error{Errc::closed, "the process is exiting"};
  }
  return *std::move(answer);
}

}  // namespace cluster::net
