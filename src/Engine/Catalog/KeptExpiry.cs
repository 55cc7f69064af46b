using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// Keeps puts with <see cref="KeyWrite.KeepsExpiry"/> from nodes of earlier versions. These do not see the member, and
/// would store a key that never expires.
/// </summary>
internal static class KeptExpiry
{
    /// <summary>Returns why the write must not be sent; null if it may.</summary>
    public static Failure? Check(KeyWrite write, MetaSnapshot? view) =>
        !write.KeepsExpiry || view is { KnowsExpiries: true }
            ? null
            : Failure.NotApplied(
                ErrorCode.Unavailable,
                "ttl=keep needs all nodes to run this version; finish the upgrade, or give a duration"
            ) with
            {
                RetryAfter = TimeSpan.FromSeconds(1),
            };
}
