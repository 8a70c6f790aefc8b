// The rows by which the copies of a program coordinate their work. They are stored under "work/":
//
//   work/member/LEASE        a copy that takes part; goes with its lease, as its reports do
//   work/contact/LEASE       its version, and where it takes calls; 1.1.0 ignores this row
//   work/spec/KIND           how much of a kind there is
//   work/provided/KIND       the specifications that copies have provided, the newest last
//   work/table/KIND          the owners of the pieces: written by the coordinator
//   work/versions/KIND       the newest version that each piece has had: written with the table
//   work/report/LEASE/KIND   what a copy has of a kind: written by that copy
//
// A copy is identified by its lease: after losing the lease it returns as another member.
// Coordinating needs no lock: a table is written only if it still has the revision from which the
// decision was made, so two copies that both believe that they coordinate do no harm.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/keys.hpp"
#include "cluster/work.hpp"

namespace cluster::work {

// The pieces of this kind own the keyed calls of `Functions`. They hold nothing that depends on the
// program's version, so they may go to any copy.
inline constexpr const char* keyed_calls_kind = "cluster.functions";

struct Member {
  std::string name;
  std::string address;
  std::map<std::string, std::string> attributes;
  Resources capacity;
  std::set<std::string> kinds;  // The kinds that it offers to run.
  bool is_leaving = false;

  friend bool operator==(const Member&, const Member&) = default;
};

using CopyId = Id<struct CopyTag>;  // Identifies one `Work`, whichever lease it has.

struct Contact {
  CopyId copy;  // 0: it takes no calls.
  NodeId node;  // 0: its node is no member.
  Endpoint endpoint{};
  std::uint32_t version = 0;  // See `WorkOptions`.

  friend bool operator==(const Contact&, const Contact&) = default;
};

// The owner of a piece. Tokens are revisions of the state from which a decision was made. Each
// decision about a piece is based on a state that includes the previous one, so tokens grow.
struct Row {
  LeaseId owner;  // 0: the piece waits for an owner.
  Revision token;
  Revision
      leaving;  // The revision from which the owner was told to give the piece up; 0: it was not.
  LeaseId
      successor;  // Kinds that may overlap only: the next owner, which takes over when it is ready.
  Revision successor_token;
  LeaseId former;

  friend auto operator<=>(const Row&, const Row&) = default;
};

// The failures of a piece, kept until it has been ready for a long time.
struct Failure {
  std::uint32_t times = 0;
  LeaseId at;  // The member where it failed last.
  std::string why;

  friend bool operator==(const Failure&, const Failure&) = default;
};

struct Table {
  // Indexed by piece. There are more rows than pieces while removed pieces are stopping.
  std::vector<Row> rows;
  std::map<std::uint32_t, Failure> failures;
  std::vector<WorkStatus::Wait> waits;

  friend bool operator==(const Table&, const Table&) = default;
};

struct Report {
  struct Held {
    std::uint32_t piece = 0;
    Revision token;
    bool is_ready = false;

    friend bool operator==(const Held&, const Held&) = default;
  };
  struct Failed {
    std::uint32_t piece = 0;
    Revision token;
    std::string why;

    friend bool operator==(const Failed&, const Failed&) = default;
  };

  // Revision of the table on which the report is based. A piece that `held` does not list does not
  // run there, and will not start there because of that table or an older one.
  Revision seen;
  std::vector<Held> held;  // Ordered by piece.
  std::vector<Failed> failed;

  friend bool operator==(const Report&, const Report&) = default;
};

}  // namespace cluster::work
