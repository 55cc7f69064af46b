using System.Security.Authentication;

namespace GrainDb.Client.Http;

/// <summary>Carries the reason of <see cref="ServerTrust"/> out of a TLS handshake.</summary>
internal sealed class UntrustedCertificateException(string reason) : AuthenticationException(reason);
