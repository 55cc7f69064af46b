namespace GrainDb.Client.Tests;

public sealed class KeyRangeTests
{
    [Fact]
    public void A_prefix_contains_exactly_the_keys_that_begin_with_it()
    {
        byte[] edges = [0, 1, 0xFE, 0xFF];
        List<byte[]> keys =
        [
            [],
        ];
        for (var index = 0; keys[index].Length < 3; index++)
            keys.AddRange([.. edges.Select(last => (byte[])[.. keys[index], last])]);

        foreach (var prefix in keys)
        {
            var range = KeyRange.Prefix(new(prefix));
            Assert.All(keys, key => Assert.Equal(key.AsSpan().StartsWith(prefix), range.Contains(new(key))));
        }
    }
}
