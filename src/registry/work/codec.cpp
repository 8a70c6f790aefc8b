#include "registry/work/codec.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/bytes/byte_codec.hpp"

namespace cluster::work {
namespace {

// The first byte of each row.
constexpr std::uint8_t version = 1;

Bytes bytes_of(ByteWriter& out) { return Bytes(out.take()); }

template <class T, class Read>
Result<T> decode(const char* what, ByteView bytes, Read read) {
  ByteReader in(bytes);
  const std::uint8_t its_version = in.byte();
  if (in.is_sound() && its_version > version) {
    return Error{Errc::unsupported, std::string(what) + " was written by a newer version"};
  }
  T value = read(in);
  if (!in.is_sound() || !in.at_end() || its_version == 0) {
    return Error{Errc::corrupt, std::string(what) + " is not one"};
  }
  return value;
}

void put_duration(ByteWriter& out, Duration value) {
  out.number(static_cast<std::uint64_t>(value.count()));
}
Duration duration(ByteReader& in) {
  return Duration(static_cast<Duration::rep>(in.number() & ~(std::uint64_t{1} << 63)));
}

std::uint32_t number32(ByteReader& in) {
  const std::uint64_t value = in.number();
  return value > UINT32_MAX ? in.fail() : static_cast<std::uint32_t>(value);
}

Resources resources(ByteReader& in) {
  auto parsed = Resources::parse(in.text());
  if (parsed) return *std::move(parsed);
  in.fail();
  return {};
}

void put_row(ByteWriter& out, const Row& row) {
  out.fixed(row.owner.value());
  out.number(row.token.value());
  out.number(row.leaving.value());
  out.fixed(row.successor.value());
  out.number(row.successor_token.value());
  out.fixed(row.former.value());
}
Row row(ByteReader& in) {
  Row row;
  row.owner = LeaseId(in.fixed());
  row.token = Revision(in.number());
  row.leaving = Revision(in.number());
  row.successor = LeaseId(in.fixed());
  row.successor_token = Revision(in.number());
  row.former = LeaseId(in.fixed());
  return row;
}

}  // namespace

Bytes encode(const Member& member) {
  ByteWriter out;
  out.byte(version);
  out.text(member.name);
  out.text(member.address);
  out.number(member.attributes.size());
  for (const auto& [name, value] : member.attributes) {
    out.text(name);
    out.text(value);
  }
  out.text(member.capacity.to_string());
  out.number(member.kinds.size());
  for (const std::string& kind : member.kinds) out.text(kind);
  out.byte(member.is_leaving);
  return bytes_of(out);
}

Result<Member> decode_member(ByteView bytes) {
  return decode<Member>("a member of the work", bytes, [](ByteReader& in) {
    Member member;
    member.name = in.text();
    member.address = in.text();
    for (std::size_t left = in.count(); left > 0; --left) {
      std::string name(in.text());
      member.attributes[std::move(name)] = in.text();
    }
    member.capacity = resources(in);
    for (std::size_t left = in.count(); left > 0; --left) member.kinds.emplace(in.text());
    member.is_leaving = in.flag();
    return member;
  });
}

Bytes encode(const Contact& contact) {
  ByteWriter out;
  out.byte(version);
  out.fixed(contact.copy.value());
  out.number(contact.node.value());
  out.text(contact.endpoint.host);
  out.number(contact.endpoint.port);
  out.number(contact.version);
  return bytes_of(out);
}

Result<Contact> decode_contact(ByteView bytes) {
  return decode<Contact>("the contact of a copy", bytes, [](ByteReader& in) {
    Contact contact{.copy = CopyId(in.fixed()), .node = NodeId(in.number())};
    contact.endpoint.host = in.text();
    const std::uint64_t port = in.number();
    contact.endpoint.port = static_cast<std::uint16_t>(port > UINT16_MAX ? in.fail() : port);
    contact.version = number32(in);
    return contact;
  });
}

Bytes encode_versions(const std::vector<std::uint32_t>& versions) {
  ByteWriter out;
  out.byte(version);
  out.number(versions.size());
  for (const std::uint32_t one : versions) out.number(one);
  return bytes_of(out);
}

Result<std::vector<std::uint32_t>> decode_versions(ByteView bytes) {
  return decode<std::vector<std::uint32_t>>("the versions of pieces", bytes, [](ByteReader& in) {
    std::vector<std::uint32_t> versions;
    for (std::size_t left = in.count(); left > 0; --left) versions.push_back(number32(in));
    return versions;
  });
}

Bytes encode(const WorkSpec& spec) {
  ByteWriter out;
  out.byte(version);
  out.number(spec.count);
  out.number(spec.per_member_max);
  out.text(spec.spread_over);
  out.text(spec.each.to_string());
  out.byte(spec.is_sticky);
  out.byte(spec.may_overlap);
  out.number(spec.members_min);
  out.number(spec.moves_max);
  for (Duration one : {spec.retry_min, spec.retry_max, spec.start_timeout, spec.health_interval,
                       spec.health_timeout}) {
    put_duration(out, one);
  }
  return bytes_of(out);
}

std::string problem_of(const WorkSpec& spec) {
  constexpr Duration longest = std::chrono::hours(24 * 365);  // Keeps sums from overflowing.
  if (spec.count > work_pieces_max) {
    return "`count` is " + std::to_string(spec.count) + ", and at most " +
           std::to_string(work_pieces_max) + " are possible";
  }
  for (const auto& [name, value] : spec.each.values()) {
    if (!std::holds_alternative<Scalar>(value)) {
      return "`each` takes amounts only, and \"" + name + "\" is none";
    }
  }
  if (spec.retry_min <= Duration::zero() || spec.retry_max < spec.retry_min) {
    return "`retry_min` must be more than 0, and `retry_max` not less than it";
  }
  if (spec.health_interval <= Duration::zero() || spec.health_timeout <= Duration::zero()) {
    return "`health_interval` and `health_timeout` must be more than 0";
  }
  if (spec.start_timeout < Duration::zero()) return "`start_timeout` is less than 0";
  for (Duration one :
       {spec.retry_max, spec.start_timeout, spec.health_interval, spec.health_timeout}) {
    if (one > longest) return "a time of it is longer than a year";
  }
  return {};
}

Result<WorkSpec> decode_spec(ByteView bytes) {
  return decode<WorkSpec>("what there is of a kind", bytes, [](ByteReader& in) {
    WorkSpec spec;
    spec.count = number32(in);
    spec.per_member_max = number32(in);
    spec.spread_over = in.text();
    spec.each = resources(in);
    spec.is_sticky = in.flag();
    spec.may_overlap = in.flag();
    spec.members_min = number32(in);
    spec.moves_max = number32(in);
    for (Duration* one : {&spec.retry_min, &spec.retry_max, &spec.start_timeout,
                          &spec.health_interval, &spec.health_timeout}) {
      *one = duration(in);
    }
    if (!problem_of(spec).empty()) in.fail();
    return spec;
  });
}

// Most pieces were assigned together and have equal rows. So each distinct row is written once, and
// each piece refers to one of them.
Bytes encode(const Table& table) {
  std::vector<Row> distinct = table.rows;
  std::sort(distinct.begin(), distinct.end());
  distinct.erase(std::unique(distinct.begin(), distinct.end()), distinct.end());
  ByteWriter out;
  out.byte(version);
  out.number(distinct.size());
  for (const Row& one : distinct) put_row(out, one);
  out.number(table.rows.size());
  for (const Row& one : table.rows) {
    auto at = std::lower_bound(distinct.begin(), distinct.end(), one);
    out.number(static_cast<std::uint64_t>(at - distinct.begin()));
  }
  out.number(table.failures.size());
  for (const auto& [piece, failure] : table.failures) {
    out.number(piece);
    out.number(failure.times);
    out.fixed(failure.at.value());
    out.text(failure.why);
  }
  out.number(table.waits.size());
  for (const WorkStatus::Wait& wait : table.waits) {
    out.number(wait.pieces);
    out.text(wait.why);
  }
  return bytes_of(out);
}

Bytes encode_provided(const std::vector<WorkSpec>& specs) {
  ByteWriter out;
  out.byte(version);
  out.number(specs.size());
  for (const WorkSpec& spec : specs) out.text(encode(spec).view());
  return bytes_of(out);
}

Result<std::vector<WorkSpec>> decode_provided(ByteView bytes) {
  return decode<std::vector<WorkSpec>>("a list of specifications", bytes, [](ByteReader& in) {
    std::vector<WorkSpec> specs;
    for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
      auto spec = decode_spec(in.text());
      if (spec) {
        specs.push_back(*std::move(spec));
      } else {
        in.fail();
      }
    }
    return specs;
  });
}

Result<Table> decode_table(ByteView bytes) {
  return decode<Table>("a table of who has what", bytes, [](ByteReader& in) {
    Table table;
    std::vector<Row> distinct;
    for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
      distinct.push_back(row(in));
    }
    const std::size_t count = in.count();
    if (count > work_pieces_max) in.fail();
    for (std::size_t left = count; left > 0 && in.is_sound(); --left) {
      const std::uint64_t at = in.number();
      if (at < distinct.size()) {
        table.rows.push_back(distinct[at]);
      } else {
        in.fail();
      }
    }
    for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
      const std::uint32_t piece = number32(in);
      Failure failure;
      failure.times = number32(in);
      failure.at = LeaseId(in.fixed());
      failure.why = in.text();
      if (piece >= table.rows.size()) in.fail();
      table.failures[piece] = std::move(failure);
    }
    for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
      const std::uint32_t pieces = number32(in);
      table.waits.push_back({.pieces = pieces, .why = std::string(in.text())});
    }
    return table;
  });
}

Bytes encode(const Report& report) {
  std::vector<Revision> tokens;
  for (const Report::Held& one : report.held) tokens.push_back(one.token);
  std::sort(tokens.begin(), tokens.end());
  tokens.erase(std::unique(tokens.begin(), tokens.end()), tokens.end());
  ByteWriter out;
  out.byte(version);
  out.number(report.seen.value());
  out.number(tokens.size());
  for (Revision token : tokens) out.number(token.value());
  out.number(report.held.size());
  std::uint32_t next = 0;
  for (const Report::Held& one : report.held) {
    out.number(one.piece - next);  // The differences are usually small.
    next = one.piece + 1;
    auto at = std::lower_bound(tokens.begin(), tokens.end(), one.token);
    out.number(static_cast<std::uint64_t>(at - tokens.begin()) * 2 + (one.is_ready ? 1 : 0));
  }
  out.number(report.failed.size());
  for (const Report::Failed& one : report.failed) {
    out.number(one.piece);
    out.number(one.token.value());
    out.text(one.why);
  }
  return bytes_of(out);
}

Result<Report> decode_report(ByteView bytes) {
  return decode<Report>("a report of what runs", bytes, [](ByteReader& in) {
    Report report;
    report.seen = Revision(in.number());
    std::vector<Revision> tokens;
    for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
      tokens.emplace_back(in.number());
    }
    std::uint64_t next = 0;
    for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
      const std::uint64_t apart = in.number();
      const std::uint64_t what = in.number();
      if (apart >= work_pieces_max || next + apart >= work_pieces_max ||
          what / 2 >= tokens.size()) {
        in.fail();
        break;
      }
      const std::uint64_t piece = next + apart;
      report.held.push_back({.piece = static_cast<std::uint32_t>(piece),
                             .token = tokens[what / 2],
                             .is_ready = what % 2 == 1});
      next = piece + 1;
    }
    for (std::size_t left = in.count(); left > 0 && in.is_sound(); --left) {
      const std::uint32_t piece = number32(in);
      const Revision token(in.number());
      report.failed.push_back({.piece = piece, .token = token, .why = std::string(in.text())});
    }
    return report;
  });
}

}  // namespace cluster::work
