// The rows under "work/" as one copy knows them, all at the same revision.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/keys.hpp"
#include "cluster/logger.hpp"
#include "registry/work/model.hpp"

namespace cluster::work {

inline constexpr const char* key_prefix = "work/";
std::string member_key(LeaseId);
std::string contact_key(LeaseId);
std::string spec_key(const std::string& kind);
std::string provided_key(const std::string& kind);
std::string table_key(const std::string& kind);
std::string versions_key(const std::string& kind);
std::string report_key(LeaseId, const std::string& kind);

struct KindView {
  std::optional<WorkSpec> spec;
  Revision spec_modified;          // 0: there is no such row.
  std::vector<WorkSpec> provided;  // Empty also if the row cannot be read.
  Revision provided_modified;
  Table table;
  Revision table_modified;              // 0: there is no table.
  std::vector<std::uint32_t> versions;  // Indexed by piece; missing ones are 0.
  // A newer version wrote a row that this one cannot read, so this copy makes no decisions about
  // the kind.
  bool is_unreadable = false;
  std::map<LeaseId, Report> reports;

  // Returns the entry for this piece and token in the member's report, or null.
  const Report::Held* held_by(LeaseId member, std::uint32_t piece, Revision token) const;
};

class View {
 public:
  struct MemberRow {
    Member member;
    Revision since;
  };

  void clear() { *this = View(); }
  void put(const KeyValue&, const Logger&);
  void erase(const std::string& key);
  // Records that the view includes everything up to this revision.
  void reach(Revision upto) { upto_ = upto; }

  Revision upto() const { return upto_; }
  const std::map<LeaseId, MemberRow>& members() const { return members_; }
  const std::map<std::string, KindView>& kinds() const { return kinds_; }
  const std::map<LeaseId, Contact>& contacts() const { return contacts_; }
  const KindView* kind(const std::string& name) const;
  const Member* member(LeaseId) const;
  std::uint32_t version_of(LeaseId member) const;
  LeaseId member_named(const std::string&) const;  // The one that joined last; 0: there is none.
  // Returns the member that joined first, which makes the decisions; 0 if there are no members.
  LeaseId coordinator() const;

  PieceOwner::State state(const KindView&, std::uint32_t piece) const;
  PieceOwner owner(const KindView&, std::uint32_t piece, LeaseId self) const;
  WorkStatus status(const std::string& kind) const;

 private:
  void forget_name(LeaseId);

  Revision upto_;
  std::map<LeaseId, MemberRow> members_;
  std::map<std::string, std::map<Revision, LeaseId>> by_name_;  // The revisions are `since`.
  std::map<LeaseId, Contact> contacts_;
  std::map<std::string, KindView> kinds_;
};

}  // namespace cluster::work
