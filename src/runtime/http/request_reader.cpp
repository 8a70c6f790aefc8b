#include "runtime/http/request_reader.hpp"

#include <llhttp.h>

#include <algorithm>
#include <utility>

#include "base/text/url_encoding.hpp"
#include "runtime/http/target.hpp"

namespace cluster::http {

struct RequestReader::Parser {
  llhttp_t state;
};

// Called by the parser. A result other than 0 ends parsing.
struct ReaderCallbacks {
  static RequestReader& reader(llhttp_t* parser) {
    return *static_cast<RequestReader*>(parser->data);
  }

  static int on_begin(llhttp_t* parser) {
    RequestReader& self = reader(parser);
    self.current_ = {};
    self.header_size_ = 0;
    self.is_in_value_ = true;
    self.has_headers_ = false;
    self.is_within_ = true;
    return HPE_OK;
  }
  static int on_url(llhttp_t* parser, const char* at, std::size_t size) {
    reader(parser).current_.request.target.append(at, size);
    return reader(parser).add_to_header(size) ? HPE_OK : HPE_USER;
  }
  static int on_field(llhttp_t* parser, const char* at, std::size_t size) {
    RequestReader& self = reader(parser);
    if (self.has_headers_) return HPE_OK;  // Trailers have no meaning for any endpoint.
    HttpHeaders& headers = self.current_.request.headers;
    if (std::exchange(self.is_in_value_, false)) {
      headers.emplace_back();
      if (!self.add_to_header(std::string_view(": \r\n").size())) return HPE_USER;
    }
    for (char c : ByteView(at, size)) {
      headers.back().first += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    }
    return self.add_to_header(size) ? HPE_OK : HPE_USER;
  }
  static int on_value(llhttp_t* parser, const char* at, std::size_t size) {
    RequestReader& self = reader(parser);
    if (self.has_headers_) return HPE_OK;
    self.is_in_value_ = true;
    auto& [name, value] = self.current_.request.headers.back();
    if (name.empty()) {
      self.refuse(400, "this is not HTTP: a header has no name");
      return HPE_USER;
    }
    value.append(at, size);
    return self.add_to_header(size) ? HPE_OK : HPE_USER;
  }
  static int on_headers(llhttp_t* parser) {
    return reader(parser).on_headers() ? HPE_OK : HPE_USER;
  }
  static int on_body(llhttp_t* parser, const char* at, std::size_t size) {
    return reader(parser).on_body({at, size}) ? HPE_OK : HPE_USER;
  }
  static int on_complete(llhttp_t* parser) {
    reader(parser).on_complete();
    return HPE_PAUSED;  // The next request begins with a target, see `read`.
  }

  static const llhttp_settings_t& settings() {
    static const llhttp_settings_t all = [] {
      llhttp_settings_t made;
      llhttp_settings_init(&made);
      made.on_message_begin = on_begin;
      made.on_url = on_url;
      made.on_header_field = on_field;
      made.on_header_value = on_value;
      made.on_headers_complete = on_headers;
      made.on_body = on_body;
      made.on_message_complete = on_complete;
      return made;
    }();
    return all;
  }
};

RequestReader::RequestReader(const HttpLimits& limits,
                             std::function<bool(const HttpRequest&)> is_streamed,
                             std::function<bool(const HttpRequest&)> has_raw_input)
    : limits_(limits),
      is_streamed_(std::move(is_streamed)),
      has_raw_input_(std::move(has_raw_input)),
      parser_(std::make_unique<Parser>()) {
  llhttp_init(&parser_->state, HTTP_REQUEST, &ReaderCallbacks::settings());
  parser_->state.data = this;
}

RequestReader::~RequestReader() = default;

void RequestReader::read(ByteView bytes) {
  while (!refusal_ && !bytes.empty()) {
    if (is_upgraded_) return void(incoming_->bytes.append(bytes));
    if (!is_in_first_line_ && (has_headers_ || !has_plain_ends_)) {
      bytes.remove_prefix(parse(bytes));
      continue;
    }
    const std::size_t size = std::min(bytes.find('\n'), bytes.size() - 1) + 1;
    read_line(bytes.substr(0, size));
    bytes.remove_prefix(size);
  }
}

// Requests that people write by hand may end all lines with LF alone. But if the first line ends
// with CRLF, the parser refuses others: a proxy may have taken such an LF for a part of a header.
void RequestReader::read_line(ByteView line) {
  const bool is_whole = line.ends_with('\n');
  if (is_whole) line.remove_suffix(1);
  if (!line.empty()) is_after_cr_ = line.back() == '\r';
  // Some clients send other characters than ASCII in a target without encoding them.
  std::string text = is_in_first_line_
                         ? percent_encoded(line, [](char c) { return (c & 0x80) == 0; })
                         : std::string(line);
  if (is_whole) {
    const bool has_cr = std::exchange(is_after_cr_, false);
    if (is_in_first_line_) has_plain_ends_ = !has_cr;
    text += has_cr ? "\n" : "\r\n";
  }
  parse(text);
  // There may be empty lines before a request.
  if (is_in_first_line_) is_in_first_line_ = !is_whole || !is_within_;
}

std::size_t RequestReader::parse(ByteView bytes) {
  llhttp_t* parser = &parser_->state;
  const llhttp_errno problem = llhttp_execute(parser, bytes.data(), bytes.size());
  if (problem == HPE_PAUSED) {  // A request is complete.
    const char* end = llhttp_get_error_pos(parser);
    llhttp_resume(parser);
    return static_cast<std::size_t>(end - bytes.data());
  }
  // After a request with "Connection: close", nothing counts.
  if (!refusal_ && problem != HPE_OK && problem != HPE_CLOSED_CONNECTION) {
    refuse(400, "this is not HTTP: " + std::string(llhttp_get_error_reason(parser)));
  }
  return bytes.size();
}

void RequestReader::end() {
  if (!is_upgraded_) return lose_body();
  incoming_->state = HttpBodyState::complete;
}

std::optional<ReceivedRequest> RequestReader::next() {
  if (complete_.empty()) return std::nullopt;
  ReceivedRequest request = std::move(complete_.front());
  complete_.pop_front();
  return request;
}

bool RequestReader::take_expectation() { return std::exchange(is_expecting_, false); }

void RequestReader::refuse(int status, std::string why) {
  if (refusal_) return;
  lose_body();
  is_within_ = false;
  refusal_ = HttpResponse{.status = status, .content_type = "text/plain", .body = why + "\n"};
}

bool RequestReader::add_to_header(std::size_t size) {
  header_size_ += size;
  if (header_size_ <= limits_.header_size_max) return true;
  refuse(431, "target and headers are longer than " + std::to_string(limits_.header_size_max) +
                  " bytes");
  return false;
}

bool RequestReader::on_headers() {
  has_headers_ = true;
  llhttp_t& parser = parser_->state;
  parser.upgrade = 0;  // Offers to speak another protocol are declined by speaking this one.
  const auto method = static_cast<llhttp_method>(parser.method);
  current_.request.method = llhttp_method_name(method);
  current_.keeps_alive = llhttp_should_keep_alive(&parser) != 0;
  current_.takes_chunks = parser.http_major > 1 || parser.http_minor >= 1;
  current_.wants_only_head = method == HTTP_HEAD;
  split_target(current_.request);
  const bool is_expecting = current_.request.header("expect") == "100-continue";
  current_.is_upgrade =
      limits_.allows_upgrades && (current_.request.header("upgrade") == "tcp" ||
                                  (has_raw_input_ && has_raw_input_(current_.request)));
  if (!current_.is_upgrade && is_streamed_ && is_streamed_(current_.request)) {
    incoming_ = std::make_shared<IncomingBody>();
    current_.incoming = incoming_;
    current_.is_expecting = is_expecting;
    is_within_ = false;
    complete_.push_back(std::exchange(current_, {}));
    return true;
  }
  const bool has_length = (parser.flags & F_CONTENT_LENGTH) != 0;
  if (has_length && parser.content_length > limits_.body_size_max) {
    refuse(413, "the body is longer than " + std::to_string(limits_.body_size_max) + " bytes");
    return false;
  }
  is_expecting_ = is_expecting;
  if (has_length)
    current_.request.body.reserve(std::min<std::size_t>(parser.content_length, 1u << 20));
  return true;
}

bool RequestReader::on_body(ByteView bytes) {
  if (incoming_) {
    incoming_->bytes.append(bytes);
    return true;
  }
  is_expecting_ = false;
  std::string& body = current_.request.body;
  if (body.size() + bytes.size() > limits_.body_size_max) {
    refuse(413, "the body is longer than " + std::to_string(limits_.body_size_max) + " bytes");
    return false;
  }
  body.append(bytes);
  return true;
}

void RequestReader::on_complete() {
  is_in_first_line_ = true;
  is_within_ = false;
  is_expecting_ = false;
  if (const auto incoming = std::exchange(incoming_, nullptr)) {
    incoming->state = HttpBodyState::complete;
    return;
  }
  if (current_.is_upgrade) {
    is_upgraded_ = true;
    current_.keeps_alive = false;
    current_.incoming = incoming_ = std::make_shared<IncomingBody>();
  }
  complete_.push_back(std::exchange(current_, {}));
}

void RequestReader::lose_body() {
  if (const auto incoming = std::exchange(incoming_, nullptr)) {
    incoming->state = HttpBodyState::lost;
  }
}

}  // namespace cluster::http
