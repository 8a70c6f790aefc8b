// Stores and loads a `SessionTable`. docs/PROTOCOL.md has the formats.
#include <string>
#include <utility>
#include <vector>

#include "replog/sessions/session_table.hpp"

namespace cluster::replog {
namespace {

constexpr std::uint8_t plain_table_format = 1;  // Compact, and without keys and times.
constexpr std::uint8_t whole_table_format = 2;
constexpr std::uint8_t table_head_format = 3;

Error damaged_session_table() {
  return {Errc::corrupt, "the session table is damaged, or was written by a newer version"};
}

}  // namespace

Bytes SessionTable::encode() const {
  if (is_unused()) return {};
  if (is_plain()) return encode_plain();
  SessionRecords records;
  for (const auto& [id, session] : sessions_) write_session(id, session, records);
  ByteWriter head;
  write_head(head, records);
  ByteWriter out;
  out.byte(whole_table_format);
  out.text(head.view());
  for (const SessionRecord& record : records.take_changes()) {
    out.text(record.key.view());
    out.text(record.value.view());
  }
  return Bytes(out.take());
}

Result<Bytes> SessionTable::save(SessionStore& store) {
  if (is_unused() && !stored_) return Bytes{};
  if (!stored_) {
    // Records may be left from a state that was replaced, or from an earlier use of the store.
    auto left = store.load_sessions();
    if (!left) return std::move(left).error();
    for (const SessionRecord& record : *left) {
      if (auto put = store.put_session(record.key.view(), ""); !put) return put.error();
    }
    stored_ = Stored{};
    for (const auto& [id, session] : sessions_) stored_->changed.insert(id);
  }
  SessionRecords& records = stored_->records;
  for (const std::uint64_t id : std::exchange(stored_->changed, {})) {
    write_session(id, sessions_.at(id), records);
  }
  ByteWriter head;
  write_head(head, records);
  for (const SessionRecord& record : records.take_changes()) {
    const ByteView value = record.value.empty() ? ByteView("") : record.value.view();
    if (auto put = store.put_session(record.key.view(), value); !put) return put.error();
  }
  ByteWriter out;
  out.byte(table_head_format);
  out.text(head.view());
  return Bytes(out.take());
}

Result<void> SessionTable::check_readable(ByteView bytes, const SessionStore* store) {
  if (store != nullptr || ByteReader(bytes).byte() != table_head_format) return {};
  return Error{Errc::unsupported,
               "the checkpoint's sessions are in a SessionStore, and this member's state has none; "
               "start the member with a program that implements DurableState::as_session_store"};
}

Result<SessionTable> SessionTable::decode(ByteView bytes, SessionLimits limits,
                                          SessionStore* store) {
  if (auto readable = check_readable(bytes, store); !readable) return readable.error();
  SessionTable table(limits);
  if (bytes.empty()) return table;
  ByteReader in(bytes);
  const std::uint8_t format = in.byte();
  if (format == plain_table_format) {
    table.read_plain(in);
  } else if (format == whole_table_format) {
    const ByteView head = in.text();
    std::vector<SessionRecord> records;
    while (!in.at_end()) records.push_back({Bytes(in.text()), Bytes(in.text())});
    if (!table.read_records(head, std::move(records))) in.fail();
  } else if (format == table_head_format) {
    auto records = store->load_sessions();
    if (!records) return std::move(records).error();
    auto read = table.read_records(in.text(), *std::move(records));
    if (!read) return std::move(read).error();
    table.stored_ = Stored{*std::move(read), {}};
  } else {
    in.fail();
  }
  if (!in.is_sound() || !in.at_end()) return damaged_session_table();
  return table;
}

void SessionTable::write_session(std::uint64_t id, const Session& session, SessionRecords& to) {
  to.replace({RecordQueue::Content::session, id}, [&](std::uint64_t, ByteWriter& out) {
    out.number(session.first_kept());
    out.number(session.next);
    out.number(session.used_at.value());
    out.number(session.used_ms);
    out.number(session.age_ms);
  });
  to.write({RecordQueue::Content::session_results, id}, {session.first_kept(), session.next},
           [&](std::uint64_t sequence, ByteWriter& out) {
             const KeptResult result = session.results[sequence - session.first_kept()];
             if (result) out.text(*result);
           });
}

bool SessionTable::read_session(std::uint64_t id, SessionRecords& from) {
  Session& session = sessions_[id];
  QueueSpan kept;
  const bool is_read = from.read({RecordQueue::Content::session, id}, {0, 1}, [&](ByteReader& in) {
    kept = {in.number(), in.number()};
    session.next = kept.end;
    session.used_at = Position(in.number());
    session.used_ms = in.number();
    session.age_ms = in.number();
  });
  return is_read && session.used_ms <= clock_ms_ &&
         from.read({RecordQueue::Content::session_results, id}, kept, [&](ByteReader& in) {
           keep(session, in.at_end() ? std::nullopt : KeptResult(in.text()));
         });
}

void SessionTable::write_head(ByteWriter& head, SessionRecords& records) const {
  ByteWriter keys;
  keys_.write(keys, records);
  head.number(records.count());
  head.number(records.checksum());
  head.number(clock_ms_);
  head.number(time_ms_);
  head.text(keys.view());
}

Result<SessionRecords> SessionTable::read_records(ByteView head, std::vector<SessionRecord> all) {
  ByteReader in(head);
  const std::uint64_t count = in.number();
  const std::uint64_t checksum = in.number();
  const std::size_t found = all.size();
  SessionRecords records;
  if (!records.load(std::move(all)) || found != count || records.checksum() != checksum) {
    return Error{Errc::corrupt,
                 "the SessionStore's " + std::to_string(found) + " records are not the " +
                     std::to_string(count) +
                     " of the checkpoint; put_session must be part of the commit's transaction, an "
                     "empty value must delete, and snapshots must replace all records"};
  }
  clock_ms_ = in.number();
  time_ms_ = in.number();
  if (clock_ms_ > session_number_max || time_ms_ > session_number_max) in.fail();
  ByteReader keys(in.text());
  if (!keys_.read(keys, records) || !keys.is_sound() || !keys.at_end()) in.fail();
  for (const std::uint64_t id : records.sessions()) {
    if (!read_session(id, records)) in.fail();
  }
  if (!in.is_sound() || !in.at_end()) return damaged_session_table();
  return records;
}

Bytes SessionTable::encode_plain() const {
  ByteWriter out;
  out.reserve(32 * (sessions_.size() + 1) + result_bytes_);
  out.byte(plain_table_format);
  out.number(clock_ms_);
  out.number(sessions_.size());
  for (const auto& [id, session] : sessions_) {
    out.fixed(id);
    out.number(session.next);
    out.number(session.used_at.value());
    out.number(clock_ms_ - session.used_ms);
    out.number(session.age_ms);
    out.number(session.results.size());
    for (std::size_t i = 0; i < session.results.size(); ++i) {
      const KeptResult result = session.results[i];
      out.byte(result ? 1 : 0);
      if (result) out.text(*result);
    }
  }
  return Bytes(out.take());
}

void SessionTable::read_plain(ByteReader& in) {
  clock_ms_ = in.number();
  if (clock_ms_ > session_number_max) in.fail();
  for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
    const auto [at, is_new] = sessions_.try_emplace(in.fixed());
    Session& session = at->second;
    session.next = in.number();
    session.used_at = Position(in.number());
    session.used_ms = clock_ms_ - in.number();
    session.age_ms = in.number();
    const std::size_t results = in.count();
    if (!is_new || results > session.next || session.used_ms > clock_ms_) in.fail();
    for (std::size_t i = 0; i < results && in.is_sound(); ++i) {
      keep(session, in.flag() ? KeptResult(in.text()) : std::nullopt);
    }
  }
}

}  // namespace cluster::replog
