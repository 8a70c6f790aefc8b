// A name service for subordinate ids, as subuid(5) describes. It gives every user the same ranges,
// which are as high as FreeIPA's. See test_rootless_ids.py.
#include <stdbool.h>
#include <stdlib.h>

enum { kind_uid = 1, range_size = 65536 };

static unsigned long first_id(int kind) { return kind == kind_uid ? 0x80000000UL : 0x90000000UL; }

int shadow_subid_has_range(const char* owner, unsigned long first, unsigned long count, int kind,
                           bool* result) {
  *result = first >= first_id(kind) && first + count <= first_id(kind) + range_size;
  return 0;
}

int shadow_subid_list_owner_ranges(const char* owner, int kind, unsigned long** range, int* count) {
  *range = calloc(2, sizeof **range);
  (*range)[0] = first_id(kind);
  (*range)[1] = range_size;
  *count = 1;
  return 0;
}

int shadow_subid_find_subid_owners(unsigned long id, int kind, void** owners, int* count) {
  *count = 0;
  return 0;
}

void shadow_subid_free(void* memory) { free(memory); }
