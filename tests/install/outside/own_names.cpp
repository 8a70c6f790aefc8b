// A program that uses the log may have these names itself. It only needs to compile.
#include <cluster/log.hpp>

using namespace cluster;

struct Words {};
struct Fields {};
struct FieldNote {};
constexpr bool named = true;

static_assert(sizeof(Words) + sizeof(Fields) + sizeof(FieldNote) == 3);
static_assert(named);
static_assert(word_of(MemberRole::witness) == "witness");
