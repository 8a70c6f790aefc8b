// A program that includes <cluster/fields.hpp> has all its names. It only needs to compile.
#include <cluster/fields.hpp>
#include <cluster/log.hpp>
#include <type_traits>

enum class Side : std::uint8_t { left, right };
template <>
struct cluster::Words<Side> {
  static constexpr std::array<std::string_view, 2> all{"left", "right"};
};

static_assert(cluster::word_of(Side::right) == "right");
static_assert(cluster::word_of(cluster::Metric::Kind::gauge) == "gauge");
static_assert(cluster::Words<cluster::MemberRole>::all.front() == "voter");
static_assert(!cluster::HasWords<int>);

constexpr cluster::FieldNote note = (1 | cluster::named("one") | cluster::may_be_empty).note;
static_assert(note.name == "one" && note.is_lenient);
static_assert(cluster::added_later.is_added && cluster::any_amount.is_lenient);
static_assert(std::is_class_v<cluster::NotedMember<int>>);

struct Point {
  int x = 0;
};
namespace cluster {
CLUSTER_FIELDS_OF(Point, x | named("across"));
}
static_assert(sizeof(cluster::Fields<Point>) == sizeof(Point));
