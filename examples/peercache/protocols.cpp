#include "protocols.hpp"

#include <algorithm>
#include <charconv>
#include <ctime>
#include <iterator>
#include <map>
#include <sstream>

using Said = Answer::Said;
using Verb = Request::Verb;

namespace {

using Words = std::vector<std::string>;

Words words_of(const std::string& line) {
  std::istringstream from(line);
  return {std::istream_iterator<std::string>(from), {}};
}

// Parses the whole word as a number. Returns false if it is none.
template <class Number>
bool read_number(const std::string& word, Number& number) {
  const char* end = word.data() + word.size();
  return std::from_chars(word.data(), end, number).ptr == end && !word.empty();
}

// Reads the last byte separately, because `ignore` waits for the byte after it, which may never
// come.
void skip(std::istream& client, std::uint64_t bytes) {
  client.ignore(static_cast<std::streamsize>(bytes - 1)).get();
}

void read_value(std::istream& client, std::string& value, std::size_t size) {
  value.resize(size);
  client.read(value.data(), static_cast<std::streamsize>(size));
}

// HTTP.

struct Head {
  std::uint64_t length = 0;
  bool is_last = false;  // The connection ends after this request.
  bool waits = false;    // The client waits for permission before it sends the body.
  const char* problem = nullptr;
};

Head read_head(std::istream& client, const std::string& version) {
  Head head{.is_last = version == "HTTP/1.0"};
  std::string line;
  for (int lines = 0; read_line(client, line) && !line.empty(); ++lines) {
    std::transform(line.begin(), line.end(), line.begin(),
                   [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
    const Words words = words_of(line);
    if (words.size() < 2) continue;
    if (words[0] == "content-length:" && !read_number(words[1], head.length)) {
      head.problem = "400 Bad Request";
    }
    if (words[0] == "transfer-encoding:") head.problem = "411 Length Required";
    if (words[0] == "connection:") head.is_last = words[1] == "close";
    if (words[0] == "expect:") head.waits = true;
    if (lines > 100) head.problem = "431 Request Header Fields Too Large";
  }
  if (head.length > Items::value_size_max) head.problem = "413 Content Too Large";
  return head;
}

const char* status_of(Said said, Verb verb) {
  switch (said) {
    case Said::yes: return verb == Verb::set ? "201 Created" : "200 OK";
    case Said::missing: return "404 Not Found";
    default: return "503 Service Unavailable";
  }
}

std::string stats_text(Cache& cache, const char* before, const char* after) {
  std::string text;
  for (const auto& [name, value] : cache.stats()) {
    text += before + name + ' ' + std::to_string(value) + after;
  }
  return text;
}

bool answer_http(std::iostream& client, const Words& request, Cache& cache) {
  const Head head = read_head(client, request[2]);
  const std::string& method = request[0];
  const bool is_read = method == "GET" || method == "HEAD";
  const char* status = head.problem;
  std::string body;
  if (!status && request[1] == "/" && is_read) {
    status = "200 OK";
    body = stats_text(cache, "", "\n");
  } else if (!status && (is_read || method == "PUT" || method == "DELETE")) {
    Request what{.verb = is_read           ? Verb::get
                         : method == "PUT" ? Verb::set
                                           : Verb::erase,
                 .item = {.key = request[1].substr(1)}};
    if (head.waits) client << "HTTP/1.1 100 Continue\r\n\r\n" << std::flush;
    read_value(client, what.item.value, head.length);
    if (!client) return false;
    Answer answer = cache.ask(what);
    status = status_of(answer.said, method == "PUT" ? Verb::set : Verb::get);
    body = std::move(answer.item.value);
  } else if (!status) {
    status = "405 Method Not Allowed";
  }
  // After a malformed request, the rest of the input is unknown.
  const bool is_last = head.is_last || head.problem;
  client << "HTTP/1.1 " << status << "\r\nContent-Length: " << body.size()
         << (is_last ? "\r\nConnection: close" : "") << "\r\n\r\n"
         << (method == "HEAD" ? "" : body);
  return !is_last;
}

// Memcached.

constexpr std::size_t memcached_key_max = 250;

const char* word_of(Said said, Verb verb) {
  switch (said) {
    case Said::yes: return verb == Verb::erase ? "DELETED" : "STORED";
    case Said::missing: return "NOT_FOUND";
    case Said::refused: return verb == Verb::swap ? "EXISTS" : "NOT_STORED";
    case Said::unsure: return "SERVER_ERROR a copy was lost: it may be stored";
    default: return "SERVER_ERROR no copy has this shard now";
  }
}

// Values up to thirty days are relative to now; larger ones are a time since 1970.
std::int64_t time_of(std::int64_t given) {
  if (given < 0) return 1;
  return given == 0 || given > 30 * 24 * 3600 ? given : std::time(nullptr) + given;
}

void answer_get(std::ostream& client, const Words& words, Cache& cache) {
  std::string values;
  for (std::size_t i = 1; i < words.size(); ++i) {
    const Answer answer = cache.ask({.verb = Verb::get, .item = {.key = words[i]}});
    if (answer.said == Said::missing) continue;
    if (!answer.is_yes()) {
      client << word_of(answer.said, Verb::get) << "\r\n";
      return;
    }
    values += "VALUE " + words[i] + ' ' + std::to_string(answer.item.flags) + ' ' +
              std::to_string(answer.item.value.size());
    if (words[0] == "gets") values += ' ' + std::to_string(answer.item.version);
    values += "\r\n" + answer.item.value + "\r\n";
  }
  client << values << "END\r\n";
}

// "set KEY FLAGS TIME BYTES [noreply]". `cas` has a version before `noreply`.
const char* answer_store(std::iostream& client, const Words& words, Verb verb, Cache& cache) {
  Request request{.verb = verb, .item = {}};
  Item& item = request.item;
  const std::size_t count = verb == Verb::swap ? 6 : 5;
  std::uint64_t size = 0;
  if (words.size() < count || words[1].size() > memcached_key_max ||
      !read_number(words[2], item.flags) || !read_number(words[3], item.expires) ||
      !read_number(words[4], size) || (count == 6 && !read_number(words[5], item.version))) {
    return "CLIENT_ERROR bad command line format";
  }
  if (size > Items::value_size_max) {
    skip(client, size + 2);
    return "SERVER_ERROR object too large for cache";
  }
  item.key = words[1];
  item.expires = time_of(item.expires);
  read_value(client, item.value, size);
  std::string end;
  if (!read_line(client, end) || !end.empty()) return "CLIENT_ERROR bad data chunk";
  return word_of(cache.ask(request).said, verb);
}

bool answer_memcached(std::iostream& client, const Words& words, Cache& cache) {
  static const std::map<std::string, Verb> stores = {
      {"set", Verb::set}, {"add", Verb::add}, {"replace", Verb::replace}, {"cas", Verb::swap}};
  const std::string command = words.empty() ? "" : words[0];
  const bool is_keyed = words.size() > 1 && words[1].size() <= memcached_key_max;
  const char* said = "ERROR";
  if (auto store = stores.find(command); store != stores.end()) {
    said = answer_store(client, words, store->second, cache);
  } else if ((command == "get" || command == "gets") && words.size() > 1) {
    const bool is_right = std::all_of(words.begin(), words.end(), [](const std::string& word) {
      return word.size() <= memcached_key_max;
    });
    if (is_right) return answer_get(client, words, cache), true;
    said = "CLIENT_ERROR bad command line format";
  } else if (command == "delete" && words.size() > 1) {
    said = is_keyed ? word_of(cache.ask({.verb = Verb::erase, .item = {.key = words[1]}}).said,
                              Verb::erase)
                    : "CLIENT_ERROR bad command line format";
  } else if (command == "stats") {
    client << stats_text(cache, "STAT ", "\r\n");
    said = "END";
  } else if (command == "version") {
    said = "VERSION peercache";
  } else if (command == "quit") {
    return false;
  }
  if (words.empty() || words.back() != "noreply") client << said << "\r\n";
  return true;
}

}  // namespace

void serve(Connection& client, Cache& cache) {
  for (bool goes_on = true; goes_on && client.flush();) {
    std::string line;
    if (!read_line(client, line)) return;
    const Words words = words_of(line);
    const bool is_http = words.size() == 3 && words[2].starts_with("HTTP/1.");
    goes_on = is_http ? answer_http(client, words, cache) : answer_memcached(client, words, cache);
  }
  client.flush();
}
