using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// A listening socket that can close without breaking a connection. The kernel completes handshakes by itself, so a
/// connection can have a request before the server accepts it. Closing the socket would reset it, and its client would
/// not know the outcome of the request.
/// <para>
/// So closing has three steps. (1) A packet filter makes the kernel ignore new connections (Linux only). (2) The server
/// accepts all existing ones. (3) The socket closes. A client that tried to connect in between retries by itself, and
/// is refused.
/// </para>
/// </summary>
internal sealed class ListenSocket
{
    /// <summary>Longest wait for the server to accept connections.</summary>
    private static readonly TimeSpan AcceptTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Time between two checks of the queue.</summary>
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// Number of checks in a row that must find the queue empty, because a handshake can be half complete when the
    /// filter starts.
    /// </summary>
    private const int EmptyRounds = 3;

    private const int SolSocket = 1;
    private const int SoAttachFilter = 26;

    /// <summary>A classic BPF program on the TCP header. It drops packets with SYN and passes all others.</summary>
    private static readonly BpfInstruction[] DropSyn =
    [
        new(Code: 0x30, IfTrue: 0, IfFalse: 0, Operand: 13), // load the flags
        new(Code: 0x45, IfTrue: 0, IfFalse: 1, Operand: 0x02), // SYN?
        new(Code: 0x06, IfTrue: 0, IfFalse: 0, Operand: 0),
        new(Code: 0x06, IfTrue: 0, IfFalse: 0, Operand: uint.MaxValue),
    ];

    private readonly Socket _socket;

    private ListenSocket(Socket socket) => _socket = socket;

    /// <summary>
    /// Binds a socket. <see cref="CloseAsync"/> disposes it, which ends the accept loop of the server.
    /// </summary>
    public static ListenSocket Bind(EndPoint endPoint, out Socket socket) =>
        new(socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endPoint));

    /// <summary>Closes the socket once the server has accepted all connections.</summary>
    public async Task CloseAsync(TimeProvider time)
    {
        try
        {
            if (OperatingSystem.IsLinux())
                IgnoreNewConnections();
            var started = time.GetTimestamp();
            for (var empty = 0; empty < EmptyRounds && time.GetElapsedTime(started) < AcceptTimeout; )
            {
                await Task.Delay(Round, time);
                empty = _socket.Poll(0, SelectMode.SelectRead) ? 0 : empty + 1;
            }
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // The server has closed it already, or the kernel has no filters. Then just close it.
        }

        _socket.Dispose();
    }

    private void IgnoreNewConnections()
    {
        var pinned = GCHandle.Alloc(DropSyn, GCHandleType.Pinned);
        try
        {
            var program = new BpfProgram((ushort)DropSyn.Length, pinned.AddrOfPinnedObject());
            _socket.SetRawSocketOption(
                SolSocket,
                SoAttachFilter,
                MemoryMarshal.AsBytes(new ReadOnlySpan<BpfProgram>(in program))
            );
        }
        finally
        {
            pinned.Free(); // the kernel has copied it
        }
    }

    /// <summary><c>struct sock_filter</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct BpfInstruction(ushort Code, byte IfTrue, byte IfFalse, uint Operand);

    /// <summary><c>struct sock_fprog</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct BpfProgram(ushort Length, nint Instructions);
}
