using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Converts the keys in failures. Ranges name routing keys without a keyspace, but clients know keyspaces and their own
/// keys.
/// </summary>
internal static class ConflictKeys
{
    /// <summary>The most keys in one failure.</summary>
    private const int MaxNamed = 100;

    /// <summary>Returns the failure with the client's keys.</summary>
    public static Failure ToUser(Failure failure, KeyspaceDescriptor keyspace)
    {
        return failure.Keys.Count == 0
            ? failure
            : failure with
            {
                Keys =
                [
                    .. failure
                        .Keys.Take(MaxNamed)
                        .Select(key => new ConflictKey(
                            keyspace.Name,
                            RoutingKey.ToUserKey(keyspace.Partitioning, key.Key)
                        )),
                ],
            };
    }
}
