using GrainDb.Client;
using Orleans.Serialization;
using TransactionOptions = GrainDb.Client.TransactionOptions;

namespace GrainDb.Paths.Tests.Hosts;

/// <summary>What a grain that uses the client needs for its own callers.</summary>
[Collection(nameof(Databases))]
public sealed class GrainCallTests(Databases databases)
{
    [Fact]
    public void Orleans_sends_and_copies_an_entry_with_its_key_and_bytes()
    {
        byte[] bytes = [0, 0xFF];
        var entry = new Entry<Blob>(new(bytes), new(bytes, "image/png"), "01", DateTimeOffset.UnixEpoch)
        {
            LeaseDigest = "digest",
        };
        var serializer = databases.Silo.Get<Serializer>();

        var sent = serializer.Deserialize<Entry<Blob>>(serializer.SerializeToArray(entry));
        var copied = databases.Silo.Get<DeepCopier>().Copy(entry);

        Assert.Equal(entry, sent);
        Assert.Equal(entry, copied);
        bytes[0] = 1;
        Assert.Equal(sent, copied);
    }

    /// <summary>After 30 seconds of conflicts, the grain's caller would get Orleans' timeout instead.</summary>
    [Fact]
    public void A_transaction_in_a_silo_is_repeated_for_the_timeout_of_the_node_unless_it_names_a_time()
    {
        var (node, http) = (databases.InSilo.Backend, databases.Client.Backend);
        var (plain, halfMinute) = (new TransactionOptions(), TimeSpan.FromSeconds(30));

        Assert.Equal(TimeSpan.FromSeconds(60), plain.RetryTimeAt(node));
        Assert.Equal(halfMinute, plain.RetryTimeAt(http));
        Assert.Equal(halfMinute, new TransactionOptions { RetryFor = halfMinute }.RetryTimeAt(node));
    }
}
