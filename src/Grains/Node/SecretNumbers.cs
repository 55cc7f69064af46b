using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace GrainDb.Grains.Node;

/// <summary>Numbers that nobody can guess. The system's generator costs about as much for many as for one.</summary>
internal static class SecretNumbers
{
    private const int AtOnce = 64;

    [ThreadStatic]
    private static ulong[]? _drawn;

    [ThreadStatic]
    private static int _left;

    public static ulong Next()
    {
        var drawn = _drawn ??= new ulong[AtOnce];
        if (_left == 0)
        {
            RandomNumberGenerator.Fill(MemoryMarshal.AsBytes(drawn.AsSpan()));
            _left = AtOnce;
        }

        return drawn[--_left];
    }
}
