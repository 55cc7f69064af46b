using GrainDb.Client;

namespace GrainDb.Cli.Data;

/// <summary>
/// Writes that read the key first. Without the context of a read, the values that are there could stay.
/// </summary>
internal static class EventualWrites
{
    public static async Task ReplaceAsync(
        this EventualKeyspace<Blob> keyspace,
        Key key,
        Blob value,
        TimeSpan? ttl,
        CancellationToken cancellationToken
    )
    {
        if (ttl == Ttl.Keep)
        {
            await keyspace.UpdateAsync(key, _ => value, cancellationToken);
            return;
        }

        var context = (await keyspace.GetAsync(key, cancellationToken)).Context;
        await keyspace.PutAsync(key, value, context, ttl, cancellationToken);
    }
}
