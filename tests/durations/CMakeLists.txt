# ctest starts the tests with the highest COST first. It reads the durations itself, because only then are the cases of
# Catch2 programs known.
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_SOURCE_DIR}/costs.cmake)
