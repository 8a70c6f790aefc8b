#include "registry/client/remote_keys.hpp"

#include <utility>

#include "registry/keys/keys_codec.hpp"

namespace cluster::registry {
namespace {

constexpr std::uint8_t remote_format = 1;
constexpr std::uint8_t list_mark = 0;  // Commands begin with their version, which is never 0.

enum Flags : std::uint8_t { wants_puts = 1, wants_deletes = 2, is_endless = 4, wants_previous = 8 };
constexpr std::uint8_t shapes = 15;

// Flags of an event.
enum Mark : std::uint8_t { is_deletion = 1, has_before = 2 };
constexpr std::uint8_t marks = 3;

Result<void> check_version(ByteReader& in, const char* what) {
  const std::uint8_t version = in.byte();
  if (version == remote_format) return {};
  if (version > remote_format) {
    return {Errc::unsupported, std::string(what) + " in format " + std::to_string(version) +
                                   "; this version reads " + std::to_string(remote_format)};
  }
  return {Errc::protocol, std::string(what) + " of no format"};
}

Error contradicts(const char* what, ByteView bytes) {
  return {Errc::protocol, std::string(what) + " of " + std::to_string(bytes.size()) +
                              " bytes that contradict themselves"};
}

// Omits the key, because both versions in an event have the same one.
void write_version(ByteWriter& out, const KeyValue& one) {
  out.text(one.value.view());
  out.number(one.created.value());
  out.number(one.modified.value());
  out.number(one.version);
  out.number(one.lease.value());
}

KeyValue read_version(ByteReader& in, const std::string& key) {
  KeyValue one{.key = key, .value = Bytes(in.text())};
  one.created = Revision(in.number());
  one.modified = Revision(in.number());
  one.version = in.number();
  one.lease = LeaseId(in.number());
  return one;
}

void write(ByteWriter& out, const KeyEvent& event) {
  const bool is_deleted = event.kind == KeyEvent::Kind::deleted;
  out.byte(
      static_cast<std::uint8_t>((is_deleted ? is_deletion : 0) | (event.before ? has_before : 0)));
  out.text(event.now.key);
  if (is_deleted) {
    out.number(event.now.modified.value());
  } else {
    write_version(out, event.now);
  }
  if (event.before) write_version(out, *event.before);
}

KeyEvent read_event(ByteReader& in) {
  KeyEvent event;
  const std::uint8_t mark = in.byte();
  if ((mark & ~marks) != 0) in.fail();
  const std::string key(in.text());
  if ((mark & is_deletion) != 0) {
    event.kind = KeyEvent::Kind::deleted;
    event.now.key = key;
    event.now.modified = Revision(in.number());
  } else {
    event.now = read_version(in, key);
  }
  if ((mark & has_before) != 0) event.before = read_version(in, key);
  return event;
}

// Returns true if the code is a known error.
bool is_error(const Error& error) { return error.code <= errc_last && error.code != Errc::ok; }

}  // namespace

Bytes encode(const KeyWatchRequest& question) {
  ByteWriter out;
  out.byte(remote_format);
  out.byte(static_cast<std::uint8_t>((question.puts ? wants_puts : 0) |
                                     (question.deletes ? wants_deletes : 0) |
                                     (question.range.is_endless ? is_endless : 0) |
                                     (question.wants_previous ? wants_previous : 0)));
  out.text(question.space);
  out.text(question.range.begin);
  out.text(question.range.end);
  out.number(question.from.value());
  return Bytes(out.take());
}

Result<KeyWatchRequest> decode_key_watch_request(ByteView bytes) {
  constexpr const char* what = "a question for changes of keys";
  ByteReader in(bytes);
  if (auto version = check_version(in, what); !version) return std::move(version).error();
  const std::uint8_t shape = in.byte();
  KeyWatchRequest question{.space = std::string(in.text())};
  question.range.begin = std::string(in.text());
  question.range.end = std::string(in.text());
  question.range.is_endless = (shape & is_endless) != 0;
  question.from = Revision(in.number());
  question.puts = (shape & wants_puts) != 0;
  question.deletes = (shape & wants_deletes) != 0;
  question.wants_previous = (shape & wants_previous) != 0;
  const bool is_right = (shape & ~shapes) == 0 && question.from.value() != 0;
  if (!in.is_sound() || !in.at_end() || !is_right) return contradicts(what, bytes);
  return question;
}

Bytes encode(const KeyNews& news) {
  ByteWriter out;
  out.byte(remote_format);
  out.number(news.batch.upto.value());
  out.number(news.batch.events.size());
  for (const KeyEvent& event : news.batch.events) write(out, event);
  out.byte(news.end ? 1 : 0);
  if (news.end) {
    out.number(static_cast<std::uint64_t>(news.end->error.code));
    out.text(news.end->error.context);
    out.number(news.end->resume_from.value());
  }
  return Bytes(out.take());
}

Result<KeyNews> decode_key_news(ByteView bytes) {
  constexpr const char* what = "changes of keys";
  ByteReader in(bytes);
  if (auto version = check_version(in, what); !version) return std::move(version).error();
  KeyNews news{.batch = {.upto = Revision(in.number())}};
  for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
    news.batch.events.push_back(read_event(in));
  }
  if (in.flag()) {
    WatchEnd end;
    end.error.code = static_cast<Errc>(in.number());
    end.error.context = std::string(in.text());
    end.resume_from = Revision(in.number());
    if (!is_error(end.error)) in.fail();
    news.end = std::move(end);
  }
  if (!in.is_sound() || !in.at_end()) return contradicts(what, bytes);
  news.batch.is_progress = news.batch.events.empty();
  return news;
}

Bytes encode(const KeyListRequest& question) {
  ByteWriter out;
  out.byte(list_mark);
  out.byte(remote_format);
  out.byte(static_cast<std::uint8_t>(question.of));
  out.number(question.after.value());
  return Bytes(out.take());
}

bool is_key_list_request(ByteView bytes) {
  return !bytes.empty() && bytes.front() == static_cast<char>(list_mark);
}

Result<KeyListRequest> decode_key_list_request(ByteView bytes) {
  constexpr const char* what = "a question for lists";
  if (!is_key_list_request(bytes)) return contradicts(what, bytes);
  ByteReader in(bytes.substr(1));
  if (auto version = check_version(in, what); !version) return std::move(version).error();
  KeyListRequest question;
  question.of = in.flag() ? KeyListRequest::Of::leases : KeyListRequest::Of::namespaces;
  question.after = LeaseId(in.number());
  if (!in.is_sound() || !in.at_end()) return contradicts(what, bytes);
  return question;
}

Bytes encode(const KeyListing& listing) {
  ByteWriter out;
  out.byte(remote_format);
  out.number(listing.namespaces.size());
  for (const NamespaceInfo& space : listing.namespaces) {
    out.text(space.name);
    for (const KeyQuota* quota : {&space.quota, &space.used}) {
      out.number(quota->keys);
      out.number(quota->bytes);
    }
  }
  out.number(listing.leases.size());
  for (const LeaseInfo& lease : listing.leases) {
    out.number(lease.id.value());
    out.number(static_cast<std::uint64_t>(lease.ttl.count()));
    out.number(lease.keys);
  }
  out.byte(listing.has_more ? 1 : 0);
  return Bytes(out.take());
}

Result<KeyListing> decode_key_listing(ByteView bytes) {
  constexpr const char* what = "a list of namespaces and leases";
  ByteReader in(bytes);
  if (auto version = check_version(in, what); !version) return std::move(version).error();
  KeyListing listing;
  for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
    NamespaceInfo space{.name = std::string(in.text())};
    for (KeyQuota* quota : {&space.quota, &space.used}) {
      quota->keys = in.number();
      quota->bytes = in.number();
    }
    listing.namespaces.push_back(std::move(space));
  }
  for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
    LeaseInfo lease{.id = LeaseId(in.number())};
    lease.ttl = Duration(static_cast<Duration::rep>(in.number()));
    lease.keys = in.number();
    listing.leases.push_back(lease);
  }
  listing.has_more = in.flag();
  if (!in.is_sound() || !in.at_end()) return contradicts(what, bytes);
  return listing;
}

Bytes encode_answer(const Result<KeyAnswer>& answer) {
  ByteWriter out;
  out.byte(remote_format);
  write(out, answer);
  return Bytes(out.take());
}

Result<Result<KeyAnswer>> decode_answer(ByteView bytes) {
  constexpr const char* what = "an answer about keys";
  ByteReader in(bytes);
  if (auto version = check_version(in, what); !version) return std::move(version).error();
  Result<KeyAnswer> answer = read_answer(in);
  if (!in.is_sound() || !in.at_end()) return contradicts(what, bytes);
  if (!answer && !is_error(answer.error())) return contradicts(what, bytes);
  // Clients need not know whether it was the first response.
  if (answer) answer->is_repeated = false;
  return Result<Result<KeyAnswer>>(std::move(answer));
}

}  // namespace cluster::registry
