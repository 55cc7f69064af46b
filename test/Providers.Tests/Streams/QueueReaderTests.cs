using GrainDb.Providers.Batches;
using GrainDb.Providers.Queues;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization;

namespace GrainDb.Providers.Tests.Streams;

public sealed class QueueReaderTests(Hosts hosts)
{
    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Rows_come_once_in_the_order_of_commits_and_again_if_their_deletion_is_lost(Way way)
    {
        var rows = new StreamRows("q", hosts.NewTable(way), hosts[way].GetRequiredService<Serializer>());
        var (stream, prefix) = (StreamId.Create("notes", "a"), rows.Keys.RowsOf(TestStreams.QueueOf("q", "a")));
        var writes = await Task.WhenAll(Enumerable.Range(0, 20).Select(each => rows.EncodeAsync(stream, [each], null)));
        await rows.Table.CommitAsync([rows.Table.Put($"{prefix}foreign", "no event")], Token);
        foreach (var write in Enumerable.Reverse(writes))
            await rows.Table.CommitAsync([write], Token);
        var reader = new QueueReader(rows, prefix, new() { Rescan = TimeSpan.Zero }, new("q", NullLogger.Instance));

        Assert.Equal(Enumerable.Reverse(writes).Select(write => write.Key), await ReadAsync());
        Assert.Empty(await ReadAsync());
        reader.Forget([writes[^1].Key]);
        Assert.Equal([writes[^1].Key], await ReadAsync());

        async Task<List<string>> ReadAsync()
        {
            await reader.FollowAsync(await reader.ScanAsync([], Token), Token);
            return await reader
                .Found.ReadAllAsync(Token)
                .Take(reader.Found.Count)
                .Select(row => row.Key)
                .ToListAsync(Token);
        }
    }
}
