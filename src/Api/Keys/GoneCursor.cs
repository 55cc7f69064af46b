using GrainDb.Interfaces.Errors;

namespace GrainDb.Api.Keys;

/// <summary>
/// Converts the failure of a page if its keyspace was deleted. Since a cursor proves that the keyspace existed, the
/// answer is 410 instead of 404.
/// </summary>
internal static class GoneCursor
{
    public static Failure Of(Failure failure, string keyspace, bool continues) =>
        continues && failure.Code == ErrorCode.KeyspaceNotFound
            ? Failure.NotApplied(
                ErrorCode.SnapshotTooOld,
                $"The keyspace '{keyspace}' was deleted after it returned this cursor. Start again without a cursor."
            )
            : failure;
}
