using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace GrainDb.Faults.Clusters;

/// <summary>
/// The long way between the bridges of regions. Each bridge has a TAP device, and every Ethernet frame from one reaches
/// the others after a delay. Many kernels lack netem, which would do the same. A cut drops frames without a word. See
/// Documentation/networking/tuntap.rst of Linux.
/// </summary>
internal sealed class RegionWire : IDisposable
{
    private const nuint SetInterface = 0x400454CA; // TUNSETIFF
    private const short TapWithoutHeader = 0x0002 | 0x1000; // IFF_TAP | IFF_NO_PI
    private const int NameBytes = 16,
        RequestBytes = 40,
        AddressBytes = 6,
        FrameBytes = 2048;

    private readonly TimeSpan _delay;
    private readonly SafeFileHandle[] _taps;
    private readonly BlockingCollection<(int From, long Sent, byte[] Frame)> _underWay = [];
    private readonly ConcurrentDictionary<long, int> _regionOfAddress = new();
    private readonly Thread _delivering;
    private volatile int _cutOff = -1;

    /// <param name="devices">The names of the devices to make, one for each region.</param>
    /// <param name="delay">One way.</param>
    public RegionWire(IReadOnlyList<string> devices, TimeSpan delay)
    {
        _delay = delay;
        _taps = [.. devices.Select(Open)];
        _delivering = Start(Deliver);
    }

    /// <summary>Call it when the devices are up. The threads end when the devices are deleted.</summary>
    public void Connect()
    {
        foreach (var region in Enumerable.Range(0, _taps.Length))
            Start(() => Receive(region));
    }

    /// <param name="region">Counted from 0; null for none.</param>
    public void CutOff(int? region) => _cutOff = region ?? -1;

    public void Dispose()
    {
        _underWay.CompleteAdding();
        _delivering.Join();
        foreach (var tap in _taps)
            tap.Dispose();
    }

    private static Thread Start(Action run)
    {
        var thread = new Thread(() => run()) { IsBackground = true };
        thread.Start();
        return thread;
    }

    private static SafeFileHandle Open(string device)
    {
        var tap = File.OpenHandle("/dev/net/tun", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        var request = new byte[RequestBytes];
        Encoding.ASCII.GetBytes(device, request);
        BitConverter.TryWriteBytes(request.AsSpan(NameBytes), TapWithoutHeader);
        return Control(tap, SetInterface, request) == 0
            ? tap
            : throw new Win32Exception(Marshal.GetLastPInvokeError(), $"no TAP device {device}");
    }

    private static long AddressAt(byte[] frame, int offset) =>
        BitConverter.ToInt64(frame, offset) & ((1L << (8 * AddressBytes)) - 1);

    private void Receive(int region)
    {
        const int Interrupted = 4; // EINTR
        var buffer = new byte[FrameBytes];
        try
        {
            while (
                Read(_taps[region], buffer, FrameBytes) is var length
                && (length > 0 || Marshal.GetLastPInvokeError() == Interrupted)
            )
            {
                if (length <= 0)
                    continue;
                _regionOfAddress[AddressAt(buffer, AddressBytes)] = region;
                _underWay.Add((region, Stopwatch.GetTimestamp(), buffer[..(int)length]));
            }
        }
        catch (InvalidOperationException)
        {
            // The wire was disposed.
        }
    }

    private void Deliver()
    {
        foreach (var (from, sent, frame) in _underWay.GetConsumingEnumerable())
        {
            if (_delay - Stopwatch.GetElapsedTime(sent) is { Ticks: > 0 } left)
                Thread.Sleep((int)Math.Ceiling(left.TotalMilliseconds));
            var isKnown = _regionOfAddress.TryGetValue(AddressAt(frame, 0), out var only);
            for (var to = 0; to < _taps.Length; to++)
            {
                if (to != from && (!isKnown || to == only) && from != _cutOff && to != _cutOff)
                    _ = Write(_taps[to], frame, frame.Length);
            }
        }
    }

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Control(SafeFileHandle file, nuint request, byte[] argument);

    [DllImport("libc", EntryPoint = "read", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint Read(SafeFileHandle file, [Out] byte[] buffer, nint count);

    [DllImport("libc", EntryPoint = "write")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint Write(SafeFileHandle file, byte[] buffer, nint count);
}
