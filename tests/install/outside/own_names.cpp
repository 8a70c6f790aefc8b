// A program that uses the log may have these names itself. It only needs to compile.
#include <cluster/log.hpp>
#include <type_traits>

// This header alone declares the interfaces of a state.
static_assert(std::is_base_of_v<cluster::ReplicatedState, cluster::DurableState>);

#include <cluster/allocator.hpp>
#include <cluster/formation.hpp>
#include <cluster/log_client.hpp>
#include <cluster/log_host.hpp>
#include <cluster/open_runtime.hpp>
#include <cluster/recipes.hpp>
#include <cluster/registry.hpp>
#include <cluster/work.hpp>

using namespace cluster;

struct Words {};
struct Fields {};
struct FieldNote {};
struct HasWords {};
constexpr bool named = true;

static_assert(sizeof(Words) + sizeof(Fields) + sizeof(FieldNote) == 3);
static_assert(named);
static_assert(word_of(MemberRole::witness) == "witness");
static_assert(sizeof(HasWords) == 1);

// A name that the library has too must be qualified, or be in a namespace of the program.
struct ReplicatedState {};
static_assert(sizeof(::ReplicatedState) == 1);
namespace program {
struct ReplicatedState {};
static_assert(sizeof(ReplicatedState) == 1);
}  // namespace program
