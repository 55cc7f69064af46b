using System.IO.Hashing;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Tells of about 99 in 100 absent keys that they are absent. One hash gives all probes, as in Kirsch and Mitzenmacher,
/// "Less Hashing, Same Performance" (2006).
/// </summary>
internal static class BloomFilter
{
    private const int BitsPerKey = 10;
    private const int Probes = 7;
    private const int LeastBytes = 8;

    public static ulong HashOf(ReadOnlySpan<byte> key) => XxHash3.HashToUInt64(key);

    public static byte[] Of(List<ulong> hashes)
    {
        var filter = new byte[LeastBytes + (hashes.Count * BitsPerKey / 8)];
        foreach (var hash in hashes)
        {
            for (var probe = 0u; probe < Probes; probe++)
            {
                var bit = BitOf(hash, probe, filter);
                filter[bit >> 3] |= (byte)(1 << (bit & 7));
            }
        }

        return filter;
    }

    public static bool MayContain(byte[] filter, ulong hash)
    {
        for (var probe = 0u; probe < Probes; probe++)
        {
            var bit = BitOf(hash, probe, filter);
            if ((filter[bit >> 3] & (1 << (bit & 7))) == 0)
                return false;
        }

        return true;
    }

    private static int BitOf(ulong hash, uint probe, byte[] filter) =>
        unchecked((int)((((uint)hash + (probe * (uint)(hash >> 32))) * (ulong)filter.Length * 8) >> 32));
}
